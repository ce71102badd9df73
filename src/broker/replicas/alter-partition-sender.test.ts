import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import { nullLogger } from '../../base/logger.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { Counters } from '../../server/counters.ts';
import { AlterPartitionSender } from './alter-partition-sender.ts';

for (const failure of [ErrorCode.NOT_CONTROLLER, ErrorCode.UNKNOWN_SERVER_ERROR])
  test(`an ISR change that fails with ${errorName(failure)} is retried after a backoff`, () => {
    const clock = new VirtualClock();
    const sentAtMs: number[] = [];
    const sender = new AlterPartitionSender({
      brokerId: 1,
      brokerEpoch: () => 1,
      channel: {
        alterPartition: (_request, done) => {
          const errorCode = sentAtMs.push(clock.monotonicMs()) < 3 ? failure : ErrorCode.NONE;
          const state = { leaderId: 1, leaderEpoch: 0, isr: [1], partitionEpoch: 1 };
          const topics = [{ topicId: ZERO_UUID, partitions: [{ partitionIndex: 0, errorCode, ...state }] }];
          done(ErrorCode.NONE, { throttleTimeMs: 0, errorCode: ErrorCode.NONE, topics });
        },
      },
      counters: new Counters(),
      clock,
      logger: nullLogger,
    });
    const results: string[] = [];
    sender.propose({
      topicId: ZERO_UUID,
      partition: 0,
      leaderEpoch: 0,
      partitionEpoch: 0,
      isr: [{ brokerId: 1, brokerEpoch: 1 }],
      onResult: ({ kind }) => results.push(kind),
    });
    clock.runFor(1000);
    assert.deepEqual(
      sentAtMs.map((atMs) => atMs - (sentAtMs[0] ?? 0)),
      [0, 50, 100],
    );
    assert.deepEqual(results, ['changed']);
  });
