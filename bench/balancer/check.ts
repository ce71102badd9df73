// Runs one placement check in a controller with 100,000 partitions, and prints its cost as JSON.
import { setImmediate as nextIteration } from 'node:timers/promises';
import { Random } from '../../src/base/random.ts';
import { runSteps } from '../../src/base/steps.ts';
import { randomUuid } from '../../src/base/uuid.ts';
import { BalancerHarness } from '../../src/controller/testing/balancer-harness.ts';
import { createPorts } from '../../src/io/node/ports.ts';
import { UNASSIGNED_DIRECTORY } from '../../src/metadata/cluster/directory-id.ts';
import { type MetadataRecord, metadataRecord } from '../../src/metadata/metadata-record.ts';
import { DRAIN_CONFIG } from '../../src/placement/balancer-status.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import { type DiskReport, MAX_REPORTED_REPLICAS } from '../../src/protocol/extensions/balancer-messages.ts';
import { measureCost, type WorkCost } from '../work-cost.ts';
import { tuneV8 } from '../../src/io/process/v8-flags.ts';

export interface Shape {
  readonly topics: number;
  readonly brokers: number;
  /** What happens to the last broker. */
  readonly change: 'added' | 'drained';
}

export interface CheckCost extends WorkCost {
  readonly moveCount: number;
}

const PARTITIONS = 100_000;
const NEW_PARTITION = {
  removingReplicas: [],
  addingReplicas: [],
  leaderRecoveryState: 0,
  leaderEpoch: 0,
  partitionEpoch: 0,
  directories: [UNASSIGNED_DIRECTORY, UNASSIGNED_DIRECTORY, UNASSIGNED_DIRECTORY],
  eligibleLeaderReplicas: null,
  lastKnownElr: null,
};

tuneV8();
const shape = JSON.parse(process.argv[2] ?? '') as Shape;
const ids = Array.from({ length: shape.brokers }, (_, id) => id);
const harness = new BalancerHarness('advise', ids);
const { controller, nowMs } = harness;

/** Returns the disk report of each broker. */
function createTopics(): DiskReport[] {
  const random = new Random(1);
  const hostCount = shape.brokers - Number(shape.change === 'added');
  const sizes = ids.map((): DiskReport['replicas'] => []);
  let offset = controller.nextOffset;
  const replay = (record: MetadataRecord): void => controller.replay(record, offset++);
  for (let topic = 0; topic < shape.topics; topic++) {
    const topicId = randomUuid(random);
    replay(metadataRecord('TopicRecord', { name: `topic-${topic}`, topicId }));
    for (let partitionId = 0; partitionId < PARTITIONS / shape.topics; partitionId++) {
      const leader = random.below(hostCount);
      const replicas = [0, 1, 2].map((i) => (leader + i) % hostCount);
      replay(
        metadataRecord(
          'PartitionRecord',
          { ...NEW_PARTITION, topicId, partitionId, replicas, isr: replicas, leader },
          2,
        ),
      );
      const sizeBytes = Math.round(2 ** (10 + random.below(2000) / 100));
      for (const id of replicas) sizes[id]?.push({ topicId, partition: partitionId, sizeBytes });
    }
  }
  controller.completeBatch({ offset: offset - 1, epoch: 1, timestampMs: 0 });
  controller.release(offset - 1);
  return sizes.map((replicas) => {
    const unlisted = replicas.sort((a, b) => b.sizeBytes - a.sizeBytes).splice(MAX_REPORTED_REPLICAS);
    const unlistedBytes = unlisted.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    const volumes = [{ totalBytes: 1e14, usableBytes: 9e13 }];
    return { volumes, replicas, unlistedCount: unlisted.length, unlistedBytes };
  });
}

function requestStatus(): void {
  const request = { timeoutMs: 0, topics: [], includeBalancer: true, checkPlacement: true };
  harness.send(ApiKey.LIST_PARTITION_REASSIGNMENTS, request);
}

if (shape.change === 'drained') harness.setConfig(DRAIN_CONFIG, String(shape.brokers - 1));
const reports = createTopics();
const { clock } = createPorts();
requestStatus();
harness.advance(0);
const cost = await measureCost(async () => {
  for (const [id, diskReport] of reports.entries()) {
    harness.heartbeat(id, { diskReport });
    await nextIteration();
  }
  const { background } = controller.tick(nowMs, nowMs);
  if (background === undefined) throw new Error('the check did not start');
  await new Promise<void>((resolve, reject) =>
    runSteps(clock, background, (error) => (error === null ? resolve() : reject(error as Error))),
  );
  await nextIteration();
  controller.tick(nowMs, nowMs);
  await nextIteration();
  requestStatus();
});
console.log(JSON.stringify({ ...cost, moveCount: harness.status.proposedCount } satisfies CheckCost));
process.exit(0);
