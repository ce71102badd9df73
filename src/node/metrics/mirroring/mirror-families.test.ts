import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps } from '../../../base/steps.ts';
import type { MirroringStatus } from '../../../mirroring/mirroring-status.ts';
import { mirroringStatus } from '../../testing/mirroring-status.ts';
import { renderFamilies } from '../exposition.ts';
import { MIRROR_FAMILIES } from './mirror-families.ts';
import { sampleMirrors } from './mirror-sample.ts';

/** Renders with a limit of one series. Returns a lookup of the labels and values by name. */
function scrape(status: MirroringStatus): (name: string) => string[] {
  const mirrors = finishSteps(sampleMirrors(status, 9_000));
  const page = Buffer.concat(finishSteps(renderFamilies(MIRROR_FAMILIES, { mirrors }, 1))).toString();
  return (name) => page.match(new RegExp(`(?<=^odradek_mirror_${name}).*`, 'gm')) ?? [];
}

test('an unknown lag or age has no series', () => {
  const seriesOf = scrape(
    mirroringStatus([{}, { lagRecords: null, lagMs: 7_000 }, {}], { topicsSyncedMs: 5_000 }),
  );
  assert.deepEqual(seriesOf('lag_records'), []);
  assert.deepEqual(seriesOf('unknown_lag_partitions'), ['{mirror="prod"} 1']);
  assert.deepEqual(seriesOf('lag_seconds'), ['{mirror="prod",topic="a"} 7']);
  assert.deepEqual(seriesOf('group_sync_age_seconds'), []);
  assert.deepEqual(seriesOf('topic_sync_age_seconds'), ['{mirror="prod"} 4']);
});

test('the series limit hides neither lag nor a stopped partition', () => {
  const seriesOf = scrape(
    mirroringStatus([{}, {}, { topic: 'b', state: 'stopped', lagMs: 8_000 }, { topic: 'c' }]),
  );
  const other = '{mirror="(other)",topic="(other)"}';
  assert.deepEqual(seriesOf('lag_records'), ['{mirror="prod",topic="a"} 10', `${other} 10`]);
  assert.equal(seriesOf('lag_seconds')[1], `${other} 8`);
  assert.ok(seriesOf('partitions').includes('{mirror="prod",state="stopped"} 1'));
});
