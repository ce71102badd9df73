import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test, type TestContext } from 'node:test';
import { codecOf } from '../../src/protocol/codec.ts';
import { encodeRequest, responseBodyStart } from '../../src/protocol/headers.ts';
import { Fetch } from '../broker/helpers/apis.ts';
import { recordsIn, valuesOf } from '../broker/helpers/broker-harness.ts';
import { isEvent } from '../harness/logged-events.ts';
import { eventually } from '../harness/wait.ts';
import { IS_FULL } from '../harness/rounds.ts';
import { cliOf, CLUSTER_WAIT, partitionsOf, prepareCluster, waitForIsr } from './odradek-cluster.ts';

const FETCH_VERSION = 12;
/** Large enough for `sendfile`, and small enough for the socket's receive buffer. */
const LOST_VALUE = 'lost'.repeat(10_000);

/** Fetches from offset 0 and leaves the response in the socket. Returns a function that reads its values. */
async function stallFetch(t: TestContext, port: number): Promise<() => Promise<string[]>> {
  const buffer = Buffer.alloc(16);
  const chunks: Buffer[] = [];
  // Returning false pauses the socket.
  const callback = (length: number): boolean => chunks.push(Buffer.from(buffer.subarray(0, length))) > 1;
  const socket = connect({ host: '127.0.0.1', port, onread: { buffer, callback } });
  t.after(() => socket.destroy());
  const topics = [{ topic: 't', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] }];
  const request = { maxWaitMs: 0, minBytes: 1, topics };
  socket.write(Buffer.concat(encodeRequest(Fetch, FETCH_VERSION, 1, 'test', request) as Buffer[]));
  const sizeBytes = await eventually(
    'the response starts',
    () => chunks[0]?.readInt32BE(0) ?? null,
    CLUSTER_WAIT,
  );
  return async () => {
    socket.resume();
    await eventually(
      'the response is complete',
      () => Buffer.concat(chunks).length === 4 + sizeBytes,
      CLUSTER_WAIT,
    );
    const frame = Buffer.concat(chunks);
    const start = responseBodyStart(Fetch, FETCH_VERSION, frame, 4, frame.length);
    const { responses } = codecOf(Fetch.response, FETCH_VERSION).decode(frame, start, frame.length);
    return valuesOf(recordsIn(responses[0]?.partitions[0]?.records as Buffer));
  };
}

for (const outage of IS_FULL ? ['killed', 'paused'] : ['paused'])
  test(`a response in a socket is intact after its ${outage} leader loses an unclean election`, async (t) => {
    const cluster = await prepareCluster(t, ['controller', 'broker', 'broker']);
    await cluster.format();
    await cluster.start();
    await cliOf(cluster, 2).text(['topics', 'create', 't', '-p', '1', '-r', '2']);
    await waitForIsr(cluster, 2, 't', 2);
    const [leader = 0, follower = 0] = (await partitionsOf(cluster, 2, 't'))[0]?.replicas ?? [];
    const produce = (id: number, value: string) =>
      cliOf(cluster, id).text(['produce', 't'], { input: `${value}\n` });
    await produce(leader, 'kept');
    await cluster.node(follower).process.stop();
    await produce(leader, LOST_VALUE);
    const readValues = await stallFetch(t, cluster.node(leader).spec.port ?? 0);
    await waitForIsr(cluster, leader, 't', 1);

    const fencings = () => cluster.node(1).process.lines.filter(isEvent('controller.broker_fenced')).length;
    const earlierFencings = fencings();
    if (outage === 'killed') await cluster.node(leader).process.kill();
    else cluster.node(leader).process.signal('SIGSTOP');
    await eventually('the leader is fenced', () => fencings() > earlierFencings, CLUSTER_WAIT);
    await cluster.start([follower]);
    await cliOf(cluster, follower).text(['topics', 'elect-leaders', '--unclean', '--all', '--yes']);
    await produce(follower, 'new');
    if (outage === 'killed') await cluster.start([leader]);
    else cluster.node(leader).process.signal('SIGCONT');
    await waitForIsr(cluster, follower, 't', 2);
    assert.deepEqual(await readValues(), ['kept', LOST_VALUE]);

    await cluster.node(follower).process.stop();
    assert.equal(
      await cliOf(cluster, leader).text(['consume', 't', '--from-beginning', '-n', '2']),
      'kept\nnew\n',
    );
  });
