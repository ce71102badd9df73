// Runs the benchmarks and prints a table for each. `npm run bench` runs all of them and `npm run bench --
// fetch ingest` a subset. `--write` also replaces the corresponding tables in docs/performance.md.
// `--profile` shows where the brokers spent their time.
//
// `npm run bench -- against <commit> fetch ingest small` builds that commit and compares its broker with the
// current one in alternating rounds.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildCommit } from '../tools/built-commit.ts';

const flags = process.argv.slice(2).filter((argument) => argument.startsWith('--'));
const words = process.argv.slice(2).filter((argument) => !argument.startsWith('--'));
const against = words[0] === 'against' ? (words[1] ?? '') : null;
const names = against === null ? words : words.slice(2);
const folder = flags.includes('--profile') ? mkdtempSync(join(tmpdir(), 'odradek-profile-')) : null;
if (folder !== null) process.env.ODRADEK_BENCH_PROFILE = folder;
const turns = flags.map((flag) => /^--turns=([1-9]\d*)$/.exec(flag)?.[1]).find((text) => text !== undefined);
if (turns !== undefined) process.env.ODRADEK_BENCH_TURNS = turns;

const { BENCHES } = await import('./benches.ts');
const { withProcessorsAwake } = await import('./harness.ts');
const { environmentLine, formatTable, writeTables } = await import('./report.ts');

const possible = BENCHES.filter((bench) => against === null || bench.comparesCommits === true);
const unknown = [
  ...names.filter((name) => !possible.some((bench) => bench.name === name)),
  ...flags.filter(
    (flag) => flag !== `--turns=${turns}` && flag !== '--profile' && (flag !== '--write' || against !== null),
  ),
];
if (unknown.length > 0 || against === '') {
  const known = possible.map((bench) => bench.name).join(', ');
  const wrong = against === '' ? '"against" requires a commit' : `Unknown argument: ${unknown.join(', ')}`;
  const options = against === null ? '--write, --profile, --turns=5' : '--profile, --turns=5';
  console.error(`${wrong}. Benchmarks: ${known}. Options: ${options}`);
  process.exit(2);
}

const former = against === null ? null : buildCommit(against);
console.log(
  `${environmentLine()}${former === null ? '' : ` · compared with ${former.commit.slice(0, 7)}`}\n`,
);
for (const bench of possible) {
  if (names.length > 0 && !names.includes(bench.name)) continue;
  const run = () => bench.run(former?.directory);
  const rows = await (bench.isTimed ? withProcessorsAwake(run) : run());
  const title = former === null ? bench.title : 'median of each commit and median ratio';
  console.log(`${bench.name}: ${title}\n\n${formatTable(rows)}\n`);
  if (flags.includes('--write')) writeTables([{ bench, rows }]);
}
former?.remove();
if (folder !== null) {
  const { topFunctions, topSymbols } = await import('./profiling.ts');
  console.log(topFunctions(folder, 40).join('\n'));
  console.log((await topSymbols(folder, 45)).join('\n'));
  rmSync(folder, { recursive: true, force: true });
}
