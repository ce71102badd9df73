import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { VirtualInternet } from '../../../sim/virtual/network.ts';
import { nullLogger } from '../../base/logger.ts';
import { Random } from '../../base/random.ts';
import { PeerConnections } from '../../client/connection/peer-connections.ts';
import { UNSECURED } from '../../security/peer-security.ts';
import type { EndedTransaction } from '../../coordinator/transaction/transaction-shard.ts';
import { GROUP_METADATA_TOPIC } from '../../metadata/topics/internal-topics.ts';
import { InternalPartition } from './testing/internal-partition.ts';
import { MarkerSender } from './marker-sender.ts';

function endedTransaction(producerId: number): EndedTransaction {
  const partitions = new Map([[GROUP_METADATA_TOPIC, new Set([0])]]);
  return {
    transactionalId: `t${producerId}`,
    producerId,
    producerEpoch: 0,
    isCommitted: true,
    partitions,
    version: 0,
  };
}

test('the leader is contacted for a marker that is queued after a full request of cancelled markers', () => {
  const metadata = new InternalPartition();
  metadata.publishTopic();
  const clock = new VirtualClock();
  const network = new VirtualInternet({ clock, random: new Random(1) }).host('coordinator');
  const contacted = new Set<number>();
  const sender = new MarkerSender({
    metadataCache: metadata.services.metadataCache,
    addressOf: (brokerId) => {
      contacted.add(brokerId);
      return { host: 'leader', port: 9092 };
    },
    peerConnections: new PeerConnections({
      network,
      clock,
      clientId: 'test',
      requestTimeoutMs: 1_000,
      security: UNSECURED,
    }),
    clock,
    logger: nullLogger,
    onWritten: () => {},
  });
  for (let producerId = 0; producerId < 10_000; producerId++) sender.send(0, 0, endedTransaction(producerId));
  sender.send(1, 0, endedTransaction(10_000));
  sender.cancelPartition(0);
  clock.runUntil(clock.monotonicMs() + 10);
  // Broker 2 leads the partition.
  assert.deepEqual([...contacted], [2]);
});
