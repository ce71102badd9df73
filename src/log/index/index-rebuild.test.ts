import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { finishSteps } from '../../base/steps.ts';
import { LogHarness } from '../testing/log-harness.ts';
import { ScriptedFollower } from '../testing/scripted-follower.ts';
import { rebuildIndexes } from './index-rebuild.ts';

test('a last batch whose offset does not fit the index fails the rebuild without an exception', () => {
  const harness = new LogHarness().open();
  for (let i = 0; i < 2; i++) harness.produce(harness.log(), harness.batchOf(1000));
  const segment = harness.log().segments[0] ?? assert.fail();
  segment.file.write(1000, Buffer.of(0x20));
  const state = { isSealed: () => false, endOffset: () => Infinity };
  assert.equal(finishSteps(rebuildIndexes(segment, 1, state, harness.compute)), false);
});

test('a last batch that has moved past the log end is not indexed, which would fail the next append', () => {
  expectErrors('index.rebuild_failed', 'log.records_missing_in_segment');
  const follower = new ScriptedFollower();
  follower.batchBytes = 10_000;
  follower.run(0, 1, 2, 'restart').move(2, 90);
  assert.equal(follower.canRead(2), false);
  follower.harness.clock.runFor(1000);
  follower.run(3, 4).repair().assertIntact();
});
