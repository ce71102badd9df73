/**
 * Measures compaction of `__consumer_offsets`: cleaning time, event loop stalls and the subsequent startup.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseOffsetCheckpoint } from '../../src/log/directory/checkpoint-file.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from '../../src/protocol/messages/find-coordinator.ts';
import { OffsetCommitRequest } from '../../src/protocol/messages/offset-commit.ts';
import { OffsetFetchRequest, OffsetFetchResponse } from '../../src/protocol/messages/offset-fetch.ts';
import { withClient } from '../../test/harness/brokers/metadata-fixtures.ts';
import {
  logBytes,
  logFiles,
  runLoad,
  type Row,
  type Server,
  startBroker,
  withDirectory,
} from '../harness.ts';
import { createTopic } from '../topics.ts';

const TOPIC = 'committed';
const GROUP = 'bench';
const KEYS = 1_000;
const COMMITTED_OFFSET = 42;
const COMMITS = 1_000_000;
const MAX_RESTART_MS = 1_000;
const TIMEOUT_MS = 60_000;
const COMMIT_VERSION = 8;
const OFFSET_FETCH_VERSION = 5;
const FIND_COORDINATOR_VERSION = 4;
const FIND_COORDINATOR = { request: FindCoordinatorRequest, response: FindCoordinatorResponse };
const OFFSET_FETCH = { request: OffsetFetchRequest, response: OffsetFetchResponse };
const SETTINGS = [
  'offsets.topic.num.partitions=1',
  'offsets.topic.segment.bytes=10485760',
  'log.cleaner.backoff.ms=500',
].flatMap((setting) => ['--set', setting]);

/**
 * Compacts a million commits to a thousand keys, then measures the time until offsets can be fetched after a
 * clean shutdown and after a kill.
 */
export async function offsetsCompactionRows(): Promise<Row[]> {
  return await withDirectory(async (directory) => {
    const broker = await startBroker(directory, { settings: SETTINGS, watchLoop: true });
    await createTopic(broker, TOPIC, KEYS);
    await waitForOffsets(broker);
    const started = performance.now();
    const { responses } = await runLoad(broker.port, {
      frames: [commitFrame()],
      connections: 1,
      depth: 4,
      seconds: 120,
      responses: COMMITS / KEYS,
    });
    if (responses !== COMMITS / KEYS) throw new Error(`only ${responses} requests received a response`);
    const commitMs = performance.now() - started;
    await broker.takeLoopReport();
    const cleanStartMs = performance.now();
    await waitUntilCleaned(directory, '__consumer_offsets');
    const cleanMs = performance.now() - cleanStartMs;
    const { longestStallMs } = await broker.takeLoopReport();
    const bytes = logBytes(directory, '__consumer_offsets-0');
    await broker.stop();
    const afterStop = await restart(directory);
    await afterStop.server.stop();
    const killed = await startBroker(directory, SETTINGS);
    process.kill(killed.pid, 'SIGKILL');
    await sleep(200);
    const afterKill = await restart(directory);
    await afterKill.server.stop();
    return [
      row('a million commits to 1,000 keys', `${(COMMITS / commitMs).toFixed(0)} thousand/s`),
      row(
        'compaction finished after the last commit',
        `${(cleanMs / 1000).toFixed(1)} s, ${(bytes / 1e6).toFixed(1)} MB left`,
        {
          stall: `${longestStallMs.toFixed(1)} ms`,
        },
      ),
      restartRow('offsets served after a clean shutdown', afterStop.ms),
      restartRow('offsets served after kill -9', afterKill.ms),
    ];
  });
}

function row(label: string, measured: string, rest: Partial<Row> = {}): Row {
  return { label, measured, reference: '', ratio: '', ...rest };
}

function restartRow(label: string, ms: number): Row {
  const status = ms <= MAX_RESTART_MS ? 'met' : 'MISSED';
  return row(label, `${ms.toFixed(0)} ms`, { reference: `target ≤ ${MAX_RESTART_MS} ms`, ratio: status });
}

function commitFrame(): Buffer {
  const partitions = Array.from({ length: KEYS }, (_, partitionIndex) => ({
    partitionIndex,
    committedOffset: COMMITTED_OFFSET,
    committedMetadata: '',
  }));
  const parts = encodeRequest({ request: OffsetCommitRequest }, COMMIT_VERSION, 1, 'bench', {
    groupId: GROUP,
    topics: [{ name: TOPIC, partitions }],
  });
  return Buffer.concat(parts as Buffer[]);
}

/** Starts a broker and measures the time until it serves the committed offsets. */
async function restart(directory: string): Promise<{ readonly server: Server; readonly ms: number }> {
  const started = performance.now();
  const server = await startBroker(directory, SETTINGS);
  const offset = await waitForOffsets(server);
  if (offset !== COMMITTED_OFFSET) throw new Error(`unexpected committed offset ${offset} after the restart`);
  return { server, ms: performance.now() - started };
}

/**
 * Polls until the group's offsets can be fetched and returns the offset of the last partition. The initial
 * FindCoordinator request creates `__consumer_offsets`.
 */
async function waitForOffsets(server: Server): Promise<number> {
  return await withClient(server.port, async (client) => {
    await client.call(FIND_COORDINATOR, FIND_COORDINATOR_VERSION, { keyType: 0, coordinatorKeys: [GROUP] });
    for (const deadline = performance.now() + TIMEOUT_MS; performance.now() < deadline; await sleep(5)) {
      const response = await client.call(OFFSET_FETCH, OFFSET_FETCH_VERSION, {
        groupId: GROUP,
        topics: [{ name: TOPIC, partitionIndexes: [KEYS - 1] }],
      });
      if (response.errorCode === 0) return response.topics[0]?.partitions[0]?.committedOffset ?? -1;
    }
    throw new Error('timed out waiting for the group coordinator');
  });
}

/** Waits until every segment of partition 0 except the active one has been cleaned. */
export async function waitUntilCleaned(directory: string, topic: string): Promise<void> {
  const path = join(directory, 'cleaner-offset-checkpoint');
  for (const deadline = performance.now() + TIMEOUT_MS; performance.now() < deadline; await sleep(20)) {
    // A segment's file name is its 20-digit base offset followed by `.log`.
    const activeBaseOffset = Math.max(
      ...logFiles(directory, `${topic}-0`).map((log) => Number.parseInt(log.slice(-24), 10)),
    );
    const entries = existsSync(path) ? parseOffsetCheckpoint(readFileSync(path, 'utf8')) : [];
    if (
      entries.some(
        (entry) => entry.topic === topic && entry.offset >= activeBaseOffset && activeBaseOffset > 0,
      )
    )
      return;
  }
  throw new Error('timed out waiting for the log cleaner');
}
