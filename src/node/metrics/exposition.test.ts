import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps } from '../../base/steps.ts';
import { type Family, renderFamilies, type Series } from './exposition.ts';

function family(overflow?: 'sum' | 'max' | 'drop'): Family<Series[]> {
  const base = {
    kind: 'gauge',
    name: 'm',
    help: 'Help.',
    labels: ['a', 'b'],
    series: (all: Series[]) => all,
  } as const;
  return overflow === undefined ? base : { ...base, overflow };
}

function render(of: Family<Series[]>, series: Series[], maxSeries = 2): string[] {
  return Buffer.concat(finishSteps(renderFamilies([of], series, maxSeries)))
    .toString()
    .split('\n');
}

const numbered = (count: number): Series[] =>
  Array.from({ length: count }, (_, i) => ({ labels: ['x', i], value: i }));

test('label values are escaped, and special numbers are spelled as Prometheus expects', () => {
  const series = [
    { labels: ['q"\\\nü', 7], value: Number.POSITIVE_INFINITY },
    { labels: [], value: Number.NaN },
  ];
  assert.deepEqual(render(family(), series), [
    '# HELP m Help.',
    '# TYPE m gauge',
    'm{a="q\\"\\\\\\nü",b="7"} +Inf',
    'm NaN',
    '',
  ]);
});

test('series over the limit are combined, and an unlabeled total does not count', () => {
  const series = [{ labels: [], value: 10 }, ...numbered(5)];
  const kept = ['m 10', 'm{a="x",b="0"} 0', 'm{a="x",b="1"} 1'];
  assert.deepEqual(render(family('sum'), series).slice(2, -1), [...kept, 'm{a="(other)",b="(other)"} 9']);
  assert.deepEqual(render(family('max'), series).slice(2, -1), [...kept, 'm{a="(other)",b="(other)"} 4']);
  assert.deepEqual(render(family('drop'), series).slice(2, -1), kept);
  const long = { labels: ['g'.repeat(256), 0], value: 7 };
  assert.deepEqual(render(family('sum'), [long]).slice(2, -1), ['m{a="(other)",b="(other)"} 7']);
  assert.equal(render(family(), series).slice(2, -1).length, 6);
});

test('a step reads at most 256 series, also beyond the limit, and no chunk is large', () => {
  let read = 0;
  function* counted(all: Series[]): Iterable<Series> {
    for (const series of all) {
      read++;
      yield series;
    }
  }
  const steps = renderFamilies([{ ...family('sum'), series: counted }], numbered(30_000), 20_000);
  for (let previous = 0; ; previous = read) {
    const step = steps.next();
    assert.ok(read - previous <= 256, `${read - previous} series in one step`);
    if (step.done !== true) continue;
    assert.equal(read, 30_000);
    assert.ok(step.value.every((chunk) => chunk.length < 66_000));
    break;
  }
});
