// Repeats the placement check in a controller with 100,000 partitions until no move remains, and prints the
// cost of each check as JSON. The proposed moves are applied between the checks.
import { setImmediate as nextIteration } from 'node:timers/promises';
import { Random } from '../../src/base/random.ts';
import { runSteps } from '../../src/base/steps.ts';
import { randomUuid, type Uuid } from '../../src/base/uuid.ts';
import { BalancerHarness } from '../../src/controller/testing/balancer-harness.ts';
import { createPorts } from '../../src/io/node/ports.ts';
import { UNASSIGNED_DIRECTORY } from '../../src/metadata/cluster/directory-id.ts';
import { type MetadataRecord, metadataRecord } from '../../src/metadata/metadata-record.ts';
import { type BalancerStatus, DRAIN_CONFIG } from '../../src/placement/balancer-status.ts';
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
const MAX_CHECKS = 30;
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
const { controller } = harness;
const { clock } = createPorts();
const random = new Random(1);
const partitionSizes = Float64Array.from({ length: PARTITIONS }, () => 2 ** (10 + random.below(2000) / 100));

/** Unlike the harness, does not retain the records. */
function replay(records: Iterable<MetadataRecord>): void {
  let offset = controller.nextOffset;
  for (const record of records) controller.replay(record, offset++);
  controller.completeBatch({ offset: offset - 1, epoch: 1, timestampMs: 0 });
  controller.release(offset - 1);
  // The harness appends at this offset.
  harness.log.length = offset;
}

function partitionRecord(topicId: Uuid, partitionId: number, replicas: number[]): MetadataRecord {
  const placement = { replicas, isr: replicas, leader: replicas[0] as number };
  return metadataRecord('PartitionRecord', { ...NEW_PARTITION, topicId, partitionId, ...placement }, 2);
}

function* topicRecords(): Generator<MetadataRecord> {
  const hostCount = shape.brokers - Number(shape.change === 'added');
  for (let topic = 0; topic < shape.topics; topic++) {
    const topicId = randomUuid(random);
    yield metadataRecord('TopicRecord', { name: String(topic), topicId });
    for (let partitionId = 0; partitionId < PARTITIONS / shape.topics; partitionId++) {
      const leader = random.below(hostCount);
      yield partitionRecord(
        topicId,
        partitionId,
        [0, 1, 2].map((i) => (leader + i) % hostCount),
      );
    }
  }
}

function diskReports(): DiskReport[] {
  const sizes = ids.map((): DiskReport['replicas'] => []);
  for (const { id: topicId, name, partitions, partitionCount } of controller.image.topics.all())
    for (const [partition, { replicas }] of partitions) {
      const sizeBytes = Math.round(partitionSizes[Number(name) * partitionCount + partition] as number);
      for (const id of replicas) sizes[id]?.push({ topicId, partition, sizeBytes });
    }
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

async function check(reports: readonly DiskReport[]): Promise<void> {
  const { nowMs } = harness;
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
  // A drain starts its first move here.
  const { records } = controller.tick(nowMs, nowMs);
  if (records.length > 0) replay(records);
  await nextIteration();
  requestStatus();
}

/** Returns the number of moves. */
function applyProposal(): number {
  const { topics } = controller.image;
  const { running, proposed } = controller.balancerStatus(harness.nowMs, Infinity) as BalancerStatus;
  const moves = [...running, ...proposed];
  if (moves.length > 0)
    replay(
      moves.map(({ topic, partition, replicas }) =>
        partitionRecord(topics.byName(topic)?.id as Uuid, partition, [...replicas]),
      ),
    );
  return moves.length;
}

if (shape.change === 'drained') harness.setConfig(DRAIN_CONFIG, String(shape.brokers - 1));
replay(topicRecords());
const costs: CheckCost[] = [];
while (costs.at(-1)?.moveCount !== 0) {
  if (costs.length === MAX_CHECKS) throw new Error(`the moves do not end: ${JSON.stringify(costs)}`);
  // A new term lifts the limit on the frequency of checks.
  harness.failOver();
  requestStatus();
  harness.advance(0);
  const reports = diskReports();
  costs.push({ ...(await measureCost(() => check(reports))), moveCount: applyProposal() });
}
const { unmet, draining } = harness.status;
if (draining.some(({ replicaCount }) => replicaCount > 0)) throw new Error('the drain is incomplete');
if (unmet.length > 0) throw new Error(`goals remain unmet: ${JSON.stringify(unmet)}`);
console.log(JSON.stringify(costs));
process.exit(0);
