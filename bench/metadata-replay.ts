// Loads the metadata of a large cluster from a snapshot, as a controller does at startup, then starts a node
// from the same snapshot and prints the measurements as JSON. bench/rows/metadata.ts runs this in a separate
// process to isolate its memory usage.
import {
  closeSync,
  copyFileSync,
  fstatSync,
  mkdirSync,
  openSync,
  readSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { nullLogger } from '../src/base/logger.ts';
import { Random } from '../src/base/random.ts';
import { randomUuid, type Uuid } from '../src/base/uuid.ts';
import { Broker } from '../src/node/broker.ts';
import { readSnapshot, encodeSnapshotBatches } from '../src/quorum/snapshots/snapshot-format.ts';
import { bootstrapRecords } from '../src/controller/activation.ts';
import { ConfigRules } from '../src/controller/configs/config-rules.ts';
import { Controller } from '../src/controller/controller.ts';
import { developmentConfig } from '../src/config/sources/development-profile.ts';
import { createPorts } from '../src/io/node/ports.ts';
import { formatMetaProperties } from '../src/log/directory/meta-properties.ts';
import { runSteps, type Steps } from '../src/base/steps.ts';
import { type MetadataRecord, metadataRecord } from '../src/metadata/metadata-record.ts';
import { measureCost, type WorkCost } from './work-cost.ts';

const [path = '', topicCountArgument = '', partitionCountArgument = ''] = process.argv.slice(2);
const TOPICS = Number(topicCountArgument);
const PARTITIONS_PER_TOPIC = Number(partitionCountArgument);
const BROKERS = 300;
/** End offset recorded in the snapshot. */
const END_OFFSET = 10_000_001;

/** The JSON output of this script. */
export interface ReplayReport {
  readonly partitions: number;
  readonly fileBytes: number;
  /** Cost of loading only the controller state. */
  readonly loaded: WorkCost;
  /** Duration of the longest step of that load, during which the event loop is blocked. */
  readonly longestStepMs: number;
  /** Time to write a snapshot of the loaded image. */
  readonly snapshotMs: number;
  /** Cost of starting a node until it serves requests. */
  readonly started: WorkCost;
}

function* records(random: Random): IterableIterator<MetadataRecord> {
  yield* bootstrapRecords();
  const directories: Uuid[] = Array.from({ length: BROKERS }, () => randomUuid(random));
  for (let topic = 0; topic < TOPICS; topic++) {
    const topicId = randomUuid(random);
    yield metadataRecord('TopicRecord', { name: `topic-${topic}`, topicId });
    for (let partitionId = 0; partitionId < PARTITIONS_PER_TOPIC; partitionId++) {
      const first = random.below(BROKERS);
      const replicas = [first, (first + 1) % BROKERS, (first + 2) % BROKERS];
      yield metadataRecord(
        'PartitionRecord',
        {
          partitionId,
          topicId,
          replicas,
          isr: replicas,
          removingReplicas: [],
          addingReplicas: [],
          leader: first,
          leaderRecoveryState: 0,
          leaderEpoch: 1,
          partitionEpoch: 1,
          directories: replicas.map((replica) => directories[replica] as Uuid),
          eligibleLeaderReplicas: null,
          lastKnownElr: null,
        },
        2,
      );
    }
  }
}

const ports = createPorts();
const { compute, clock } = ports;
const preamble = { lastContainedLogTimestampMs: 0, kraftVersion: 0, voters: null };
const batchHeader = { epoch: 1, nowMs: 0 };

/** Writes the records to the snapshot file and returns the elapsed milliseconds. */
function writeSnapshot(source: Iterable<MetadataRecord>): number {
  const started = performance.now();
  const file = openSync(path, 'w');
  for (const batch of encodeSnapshotBatches(preamble, source, batchHeader, compute)) writeSync(file, batch);
  closeSync(file);
  return performance.now() - started;
}

const config = developmentConfig(
  { 'log.dir': `${path}-node`, 'node.id': String(BROKERS + 1), listeners: 'PLAINTEXT://127.0.0.1:0' },
  { hostName: 'localhost', workingDirectory: '/' },
);
let longestStepMs = 0;

/** Wraps `steps` and records the duration of the longest step. */
function* timedSteps(steps: Steps<void>): Steps<void> {
  for (;;) {
    const before = performance.now();
    const step = steps.next();
    longestStepMs = Math.max(longestStepMs, performance.now() - before);
    if (step.done === true) return;
    yield step.value;
  }
}

/** Replays the snapshot records, then builds the image and its indexes. */
function* load(controller: Controller): Steps<void> {
  const file = openSync(path, 'r');
  const source = {
    path,
    sizeBytes: fstatSync(file).size,
    read: (position: number, target: Buffer, lengthBytes: number) =>
      readSync(file, target, 0, lengthBytes, position),
  };
  yield* readSnapshot(source, compute, (record, offset) => controller.replay(record, offset));
  yield* controller.completeBatchInSteps({ offset: END_OFFSET - 1, epoch: 1, timestampMs: 0 });
  closeSync(file);
}

writeSnapshot(records(new Random(1)));
// Held in an array so that the controller can be released before the node's heap usage is measured.
const controllers = [
  new Controller({
    clusterId: 'bench',
    configRules: new ConfigRules(config),
    random: new Random(2),
    colocatedBrokerId: null,
  }),
];
const loaded = await measureCost(
  () =>
    new Promise<void>((resolve, reject) => {
      runSteps(clock, timedSteps(load(controllers[0] as Controller)), (error) =>
        error === null ? resolve() : reject(error as Error),
      );
    }),
);
const snapshotMs = writeSnapshot((controllers[0] as Controller).image.toRecords());
controllers.length = 0;

// Start a combined node from the same snapshot. Its broker applies the deltas that its controller publishes.
const metadataDirectory = `${path}-node/__cluster_metadata-0`;
mkdirSync(metadataDirectory, { recursive: true });
copyFileSync(path, `${metadataDirectory}/${String(END_OFFSET).padStart(20, '0')}-0000000001.checkpoint`);
const identity = {
  clusterId: randomUuid(new Random(3)),
  nodeId: config.nodeId,
  directoryId: randomUuid(new Random(4)),
};
writeFileSync(`${path}-node/meta.properties`, formatMetaProperties(identity));
// Keeps the node reachable while its heap usage is measured.
const nodes: Broker[] = [];
const started = await measureCost(async () => {
  nodes.push(await Broker.start({ config, ports, logger: nullLogger }));
});
const report: ReplayReport = {
  partitions: TOPICS * PARTITIONS_PER_TOPIC,
  fileBytes: fstatSync(openSync(path, 'r')).size,
  loaded,
  longestStepMs,
  snapshotMs,
  started,
};
console.log(JSON.stringify(report));
process.exit(0);
