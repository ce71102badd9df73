import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps } from '../../base/steps.ts';
import { renderFamilies, type Series } from './exposition.ts';
import { mergePages } from './merge-pages.ts';

function page(worker: number, families: Record<string, Series[]>) {
  const defined = Object.entries(families).map(([name, rows]) => ({
    kind: 'gauge' as const,
    name,
    help: 'Help.',
    labels: ['id'],
    series: () => rows,
  }));
  return finishSteps(renderFamilies(defined, null, Infinity, `worker="${worker}"`));
}

test('merged families have one header and contiguous series, also across chunks', () => {
  const many = Array.from({ length: 6000 }, (_, id) => ({ labels: [id], value: 1 }));
  const first = page(0, { empty: [], large: many, last: [{ labels: ['\n# HELP x'], value: 2 }] });
  const pushed: Series = { labels: [], value: 3, extraLabels: [['worker', 'w']] };
  assert.ok(first.length > 1);
  const merged = mergePages([first, [], page(1, { empty: [], large: many, pushed: [pushed] })]);
  const header = (name: string) => [`# HELP ${name} Help.`, `# TYPE ${name} gauge`];
  assert.deepEqual(Buffer.concat(merged).toString().split('\n'), [
    ...header('empty'),
    ...header('large'),
    ...[0, 1].flatMap((worker) => many.map((_, id) => `large{worker="${worker}",id="${id}"} 1`)),
    ...header('last'),
    'last{worker="0",id="\\n# HELP x"} 2',
    ...header('pushed'),
    'pushed{worker="1",exported_worker="w"} 3',
    '',
  ]);
});
