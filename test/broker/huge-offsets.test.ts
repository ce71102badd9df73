// A client that has parsed a corrupt batch may send any int64 as an offset.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { ShareCluster } from '../share/share-cluster.ts';
import { DeleteRecords, Fetch } from './helpers/apis.ts';

const { NONE, OFFSET_OUT_OF_RANGE } = ErrorCode;
const PLACEHOLDER = 0x1122334455667;
const PLACEHOLDER_BYTES = Buffer.from('0001122334455667', 'hex');

/** The encoder rejects `offset`, so it replaces `PLACEHOLDER` on the wire. */
async function start(offset: bigint): Promise<ShareCluster> {
  const cluster = await ShareCluster.start({});
  const { network } = cluster.brokers.clientPorts;
  const send = network.send.bind(network);
  network.send = (connection, parts) => {
    for (const part of parts)
      while (Buffer.isBuffer(part) && part.includes(PLACEHOLDER_BYTES))
        part.writeBigInt64BE(offset, part.indexOf(PLACEHOLDER_BYTES));
    return send(connection, parts);
  };
  return cluster;
}

for (const offset of [7377566223428760165n, -(2n ** 63n)])
  test(`Fetch and DeleteRecords at offset ${offset} fail only that partition`, async () => {
    const { brokers } = await start(offset);
    await brokers.createTopic('t', [[1], [1]]);
    await brokers.wait(brokers.producer().send({ topic: 't', partition: 0, value: 'v' }));
    const client = await brokers.connect(1);
    const offsets = [PLACEHOLDER, 0];
    const fetches = offsets.map((fetchOffset, partition) => ({
      partition,
      fetchOffset,
      partitionMaxBytes: 1000,
    }));
    const { responses } = await brokers.wait(
      client.call(Fetch, 12, { maxWaitMs: 0, minBytes: 1, topics: [{ topic: 't', partitions: fetches }] }),
    );
    const partitions = offsets.map((end, partitionIndex) => ({ partitionIndex, offset: end }));
    const { topics } = await brokers.wait(
      client.call(DeleteRecords, 2, { topics: [{ name: 't', partitions }], timeoutMs: 1000 }),
    );
    for (const topic of [responses[0], topics[0]])
      assert.deepEqual(
        topic?.partitions.map(({ errorCode }) => errorCode),
        [OFFSET_OUT_OF_RANGE, NONE],
      );
  });

test('an acknowledgement beyond 2^53 fails without ending the share session', async () => {
  const cluster = await start(2n ** 62n);
  await cluster.createQueue('q');
  await cluster.produce('q', 5);
  const member = await cluster.member('q');
  assert.equal(await member.fetch(), '0-4');
  assert.equal(await member.acknowledge(`accept ${PLACEHOLDER}`), 'INVALID_REQUEST');
  assert.match(await member.fetch({ acknowledge: `accept ${PLACEHOLDER}` }), /INVALID_REQUEST/);
  assert.equal(await member.acknowledge('accept 0-4'), 'NONE');
});
