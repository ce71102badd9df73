import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../../base/uuid.ts';
import { INITIAL_PARTITION_STATE, type MirrorPhase } from '../../../protocol/mirrors/mirror-state.ts';
import type { MirrorProgress, MirrorTopicDescription } from '../../../protocol/mirrors/mirror-status.ts';
import { toSummary } from './mirror-views.ts';

const MIRROR = {
  name: 'prod',
  salt: 1,
  sourceClusterId: '',
  settings: {},
  isPaused: false,
  createdMs: 0,
  describedMs: 0,
  sync: null,
};

/** A null lag stands for a leader that did not respond. */
function topic(phase: MirrorPhase, lags: readonly (number | null)[]): MirrorTopicDescription {
  return {
    name: phase,
    topicId: ZERO_UUID,
    sourceTopicId: ZERO_UUID,
    phase,
    generation: 0,
    isPaused: false,
    attachedMs: 0,
    sourceDeleteRetentionMs: null,
    rollbackReason: null,
    partitions: lags.map((lag, partition) => ({
      ...INITIAL_PARTITION_STATE,
      partition,
      progress: lag === null ? null : ({ state: 'mirroring', lagRecords: lag, lagMs: lag } as MirrorProgress),
    })),
  };
}

test("a silent leader makes a mirror's lag unknown, but a promoted topic does not", () => {
  assert.partialDeepStrictEqual(toSummary({ ...MIRROR, topics: [topic('mirroring', [2, null])] }), {
    lagRecords: null,
    lagMs: null,
    states: [{ state: 'unknown' }, { state: 'mirroring' }],
  });
  const topics = [topic('mirroring', [2, 3]), topic('promoted', [null])];
  assert.partialDeepStrictEqual(toSummary({ ...MIRROR, topics }), { lagRecords: '5', lagMs: 3 });
});
