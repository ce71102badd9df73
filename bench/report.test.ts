import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { withDirectory } from './harness.ts';
import { formatRatio, formatTarget } from './ratios.ts';
import { formatTable, markdownTable, reportOf, writeReport } from './report.ts';

const rows = [
  { label: 'a', measured: '1', reference: '2', ratio: '0.5×' },
  { label: 'b', measured: '10', reference: '', ratio: '', stall: '3 ms' },
];

test('a table has a stall column only if at least one row reports a stall', () => {
  assert.equal(markdownTable(reportOf(rows.slice(0, 1)).cells).split('\n')[2], '| a | 1 | 2 | 0.5× |');
  assert.equal(markdownTable(reportOf(rows).cells).split('\n')[3], '| b | 10 |  |  | 3 ms |');
  assert.match(formatTable(reportOf(rows).cells), /Longest stall/);
});

test('writing a report replaces its own section, chart and summary, and nothing else', async () => {
  await withDirectory(async (root) => {
    const read = (path: string): string => readFileSync(join(root, path), 'utf8');
    const page = (content: string): string =>
      `# Page\n\n<!-- bench one -->\n${content}<!-- /bench one -->\n\n<!-- bench two -->\nkept\n<!-- /bench two -->\n`;
    mkdirSync(join(root, 'docs/reference'), { recursive: true });
    for (const path of ['README.md', 'docs/reference/performance.md'])
      writeFileSync(join(root, path), page('stale\n'));
    const report = { cells: [['A'], ['1']], chart: { description: 'Bars', svg: '<svg/>' }, summary: 'Fast' };

    writeReport({ name: 'unpublished', title: 'Title' }, [], report, root);
    assert.equal(read('docs/reference/performance.md'), page('stale\n'));
    assert.equal(existsSync(join(root, 'docs/unpublished.svg')), false);

    writeReport({ name: 'one', title: 'Title' }, ['--rounds=7'], report, root);
    assert.equal(
      read('docs/reference/performance.md').replace(/ · commit .*/, ''),
      page('### Title\n\n![Bars](one.svg)\n\n| A |\n| --- |\n| 1 |\n\n`npm run bench -- one --rounds=7`\n\n'),
    );
    assert.equal(read('docs/reference/one.svg'), '<svg/>');
    assert.equal(read('README.md'), page('Fast\n\n'));
  });
});

test('the page gets every figure, but no target or verdict', async () => {
  await withDirectory(async (root) => {
    const path = join(root, 'docs/reference/performance.md');
    mkdirSync(join(root, 'docs/reference'), { recursive: true });
    writeFileSync(path, '<!-- bench one -->\n<!-- /bench one -->\n');
    const write = (...cells: string[][]) => writeReport({ name: 'one', title: 'Title' }, [], { cells }, root);
    const target = { atMost: 0.4 };
    const missed = formatRatio({ median: 0.5, min: 0.3, max: 0.7 }, target);
    write(
      ['Name', `Ratio, ${formatTarget(target)}`, 'Limit', 'Verdict'],
      [`TLS, ${formatTarget({ atLeast: 1 })} (NOT WARM: Kafka)`, missed, 'target ≤ 150 ms', 'MISSED'],
      ['metadata', '0.10× met', '', 'met'],
    );
    assert.deepEqual(readFileSync(path, 'utf8').match(/^\|.*/gm), [
      '| Name | Ratio |',
      '| --- | --- |',
      '| TLS (NOT WARM: Kafka) | 0.50× (0.30 to 0.70) |',
      '| metadata | 0.10× |',
    ]);
    assert.throws(() => write(['Ratio'], ['2×, above the target']), /Cannot remove the target/);
  });
});
