/**
 * Benchmarks a broker with a million live committed offsets and 10,000 groups: the startup time until they
 * are served, and the event loop stalls caused by bulk requests.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeRequest } from '../../src/protocol/headers.ts';
import { DeleteGroupsRequest, DeleteGroupsResponse } from '../../src/protocol/messages/delete-groups.ts';
import {
  DescribeGroupsRequest,
  DescribeGroupsResponse,
} from '../../src/protocol/messages/describe-groups.ts';
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from '../../src/protocol/messages/find-coordinator.ts';
import { ListGroupsRequest, ListGroupsResponse } from '../../src/protocol/messages/list-groups.ts';
import { OffsetCommitRequest } from '../../src/protocol/messages/offset-commit.ts';
import { OffsetFetchRequest, OffsetFetchResponse } from '../../src/protocol/messages/offset-fetch.ts';
import { withClient } from '../../test/harness/brokers/metadata-fixtures.ts';
import type { TestClient } from '../../test/broker/helpers/test-client.ts';
import { runLoad, residentBytes, type Row, type Server, startBroker, withDirectory } from '../harness.ts';
import { createTopic } from '../topics.ts';

const TOPIC = 'committed';
/** Large groups commit every partition of the topic; small groups commit only one. */
const LARGE_GROUPS = 1_000;
const SMALL_GROUPS = 9_000;
const PARTITIONS = 1_000;
const TIMEOUT_MS = 120_000;
const COMMIT_VERSION = 8;
const FIND_COORDINATOR_VERSION = 4;
const LIST_VERSION = 5;
const DESCRIBE_VERSION = 6;
const DELETE_VERSION = 2;
const OFFSET_FETCH_VERSION = 8;
const FIND_COORDINATOR = { request: FindCoordinatorRequest, response: FindCoordinatorResponse };
const LIST = { request: ListGroupsRequest, response: ListGroupsResponse };
const DESCRIBE = { request: DescribeGroupsRequest, response: DescribeGroupsResponse };
const DELETE = { request: DeleteGroupsRequest, response: DeleteGroupsResponse };
const OFFSET_FETCH = { request: OffsetFetchRequest, response: OffsetFetchResponse };
const OFFSET_COUNT_LABEL = (LARGE_GROUPS * PARTITIONS).toLocaleString('en');

export async function offsetsRows(): Promise<Row[]> {
  return await withDirectory(async (directory) => {
    const first = await startBroker(directory);
    await createTopic(first, TOPIC, PARTITIONS);
    await waitUntilLoaded(first, 0);
    const groups = [...groupIds('large', LARGE_GROUPS), ...groupIds('small', SMALL_GROUPS)];
    await commitAll(first, groups);
    await first.stop();
    const rows: Row[] = [];
    const clean = await timeStartup(directory, groups.length);
    rows.push(startupRow(`${OFFSET_COUNT_LABEL} offsets served after a clean shutdown`, clean));
    const resident = `${(residentBytes(clean.server.pid) / 1e6).toFixed(0)} MB RSS`;
    process.kill(clean.server.pid, 'SIGKILL');
    await sleep(300);
    const killed = await timeStartup(directory, groups.length);
    rows.push({
      ...startupRow(`${OFFSET_COUNT_LABEL} offsets served after kill -9`, killed),
      reference: resident,
    });
    rows.push(...(await requestRows(killed.server, groups)));
    await killed.server.stop();
    return rows;
  });
}

interface StartupResult {
  readonly server: Server;
  readonly ms: number;
  readonly stallMs: number;
}

function startupRow(label: string, { ms, stallMs }: StartupResult): Row {
  return {
    label,
    measured: `${ms.toFixed(0)} ms`,
    reference: '',
    ratio: '',
    stall: `${stallMs.toFixed(1)} ms`,
  };
}

/** Starts a broker and measures the time until it lists all groups. */
async function timeStartup(directory: string, groupCount: number): Promise<StartupResult> {
  const startMs = performance.now();
  const server = await startBroker(directory, { watchLoop: true });
  await waitUntilLoaded(server, groupCount);
  const ms = performance.now() - startMs;
  return { server, ms, stallMs: (await server.takeLoopReport()).longestStallMs };
}

async function waitUntilLoaded(server: Server, groupCount: number): Promise<void> {
  await withClient(server.port, async (client) => {
    // The first FindCoordinator request creates `__consumer_offsets`.
    await client.call(FIND_COORDINATOR, FIND_COORDINATOR_VERSION, { keyType: 0, coordinatorKeys: ['any'] });
    for (const deadline = performance.now() + TIMEOUT_MS; performance.now() < deadline; await sleep(20)) {
      const { errorCode, groups } = await client.call(LIST, LIST_VERSION, {});
      if (errorCode === 0 && groups.length >= groupCount && (await isCoordinatorReady(client))) return;
    }
    throw new Error('timed out waiting for the groups to load');
  });
}

async function isCoordinatorReady(client: TestClient): Promise<boolean> {
  const request = { groups: [{ groupId: 'any', topics: null }], requireStable: false };
  return (await client.call(OFFSET_FETCH, OFFSET_FETCH_VERSION, request)).groups[0]?.errorCode === 0;
}

function groupIds(name: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${name}-${i}`);
}

async function commitAll(server: Server, groups: readonly string[]): Promise<void> {
  const { responses } = await runLoad(server.port, {
    frames: groups.map((groupId, i) => commitFrame(groupId, i < LARGE_GROUPS ? PARTITIONS : 1)),
    connections: 1,
    depth: 4,
    seconds: 120,
    responses: groups.length,
  });
  if (responses !== groups.length) throw new Error(`only ${responses} requests received a response`);
}

function commitFrame(groupId: string, count: number): Buffer {
  const partitions = Array.from({ length: count }, (_, partitionIndex) => ({
    partitionIndex,
    committedOffset: 42,
    committedMetadata: '',
  }));
  const body = { groupId, topics: [{ name: TOPIC, partitions }] };
  return Buffer.concat(
    encodeRequest({ request: OffsetCommitRequest }, COMMIT_VERSION, 1, 'bench', body) as Buffer[],
  );
}

/** Measures requests that cover many or all groups. */
async function requestRows(server: Server, groups: readonly string[]): Promise<Row[]> {
  const large = groups.slice(0, 50);
  const allGroupsLabel = `${groups.length.toLocaleString('en')} groups`;
  const requests: readonly (readonly [string, (client: TestClient) => Promise<unknown>])[] = [
    [`ListGroups of ${allGroupsLabel}`, (client) => client.call(LIST, LIST_VERSION, {})],
    [
      `DescribeGroups of ${allGroupsLabel}`,
      (client) => client.call(DESCRIBE, DESCRIBE_VERSION, { groups: [...groups] }),
    ],
    [
      `OffsetFetch of ${(large.length * PARTITIONS).toLocaleString('en')} offsets`,
      (client) =>
        client.call(OFFSET_FETCH, OFFSET_FETCH_VERSION, {
          groups: large.map((groupId) => ({ groupId, topics: null })),
          requireStable: false,
        }),
    ],
    [
      `DeleteGroups of ${allGroupsLabel}, all offsets`,
      (client) => client.call(DELETE, DELETE_VERSION, { groupsNames: [...groups] }),
    ],
  ];
  const rows: Row[] = [];
  for (const [label, send] of requests) {
    const { ms, stallMs } = await withClient(server.port, async (client) => {
      await server.takeLoopReport();
      const startMs = performance.now();
      await send(client);
      return { ms: performance.now() - startMs, stallMs: (await server.takeLoopReport()).longestStallMs };
    });
    rows.push({
      label,
      measured: `${ms.toFixed(0)} ms`,
      reference: '',
      ratio: '',
      stall: `${stallMs.toFixed(1)} ms`,
    });
  }
  return rows;
}
