import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps } from '../../base/steps.ts';
import { LogHarness } from '../testing/log-harness.ts';
import { rebuildIndexes } from './index-rebuild.ts';

test('a last batch whose offset does not fit the index fails the rebuild without an exception', () => {
  const harness = new LogHarness().open();
  for (let i = 0; i < 2; i++) harness.produce(harness.log(), harness.batchOf(1000));
  const segment = harness.log().segments[0] ?? assert.fail();
  segment.file.write(1000, Buffer.of(0x20));
  assert.equal(finishSteps(rebuildIndexes(segment, 1, () => false, harness.compute)), false);
});
