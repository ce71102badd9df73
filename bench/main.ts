// Runs the benchmarks and prints a table for each. `npm run bench` runs all of them and `npm run bench --
// fetch ingest` a subset. `--write` also replaces the corresponding tables in docs/reference/performance.md.
// `--profile` shows where the brokers spent their time.
//
// `npm run bench -- against <commit> fetch ingest small` builds that commit and compares its broker with the
// current one in alternating rounds.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildCommit } from '../tools/build-commit.ts';

const flags = process.argv.slice(2).filter((argument) => argument.startsWith('--'));
const positionals = process.argv.slice(2).filter((argument) => !argument.startsWith('--'));
const baselineCommit = positionals[0] === 'against' ? (positionals[1] ?? '') : null;
const names = baselineCommit === null ? positionals : positionals.slice(2);
const profileDirectory = flags.includes('--profile') ? mkdtempSync(join(tmpdir(), 'odradek-profile-')) : null;
if (profileDirectory !== null) process.env.ODRADEK_BENCH_PROFILE = profileDirectory;
// `--turns` is an alias of `--rounds`.
const ROUNDS_FLAG = /^--(?:rounds|turns)=([1-9]\d*)$/;
const rounds = flags.map((flag) => ROUNDS_FLAG.exec(flag)?.[1]).find((text) => text !== undefined);
if (rounds !== undefined) process.env.ODRADEK_BENCH_TURNS = rounds;

// Imported dynamically because these modules read the environment variables above when they load.
const { BENCHES } = await import('./benchmarks.ts');
const { withCpusAwake } = await import('./harness.ts');
const { environmentLine, formatTable, reportOf, writeReport } = await import('./report.ts');

const available = BENCHES.filter((bench) => baselineCommit === null || bench.comparesCommits === true);
const selected = available.filter((bench) => names.length === 0 || names.includes(bench.name));
const benchOptions = selected.flatMap((bench) => Object.entries(bench.options ?? {}));
const isBenchOption = (flag: string): boolean => benchOptions.some(([, pattern]) => pattern.test(flag));
// Reject unavailable benchmarks, unknown flags, conflicting round counts, and `--write` with a baseline. The
// regex test is true for every flag except a `--rounds` flag with the chosen count.
const invalidArguments = [
  ...names.filter((name) => !available.some((bench) => bench.name === name)),
  ...flags.filter(
    (flag) =>
      ROUNDS_FLAG.exec(flag)?.[1] !== (rounds ?? '') &&
      flag !== '--profile' &&
      !isBenchOption(flag) &&
      (flag !== '--write' || baselineCommit !== null),
  ),
];
if (invalidArguments.length > 0 || baselineCommit === '') {
  const known = available.map((bench) => bench.name).join(', ');
  const problem =
    baselineCommit === ''
      ? '"against" requires a commit'
      : `Unknown argument: ${invalidArguments.join(', ')}`;
  const options = [
    ...(baselineCommit === null ? ['--write'] : []),
    '--profile',
    '--rounds=5',
    ...benchOptions.map(([usage]) => usage),
  ].join(', ');
  console.error(`${problem}. Benchmarks: ${known}. Options: ${options}`);
  process.exit(2);
}

const baseline = baselineCommit === null ? null : buildCommit(baselineCommit);
console.log(
  `${environmentLine()}${baseline === null ? '' : ` · compared with ${baseline.commit.slice(0, 7)}`}\n`,
);
for (const bench of selected) {
  const run = () => bench.run(baseline?.directory, flags);
  const report = reportOf(await (bench.measuresWallClock ? withCpusAwake(run) : run()));
  const title = baseline === null ? bench.title : 'median of each commit and median ratio';
  console.log(`${bench.name}: ${title}\n\n${formatTable(report.cells)}\n`);
  if (report.caption !== undefined) console.log(`${report.caption}\n`);
  if (flags.includes('--write'))
    writeReport(
      bench,
      flags.filter((flag) => flag !== '--write'),
      report,
    );
}
if (profileDirectory !== null) {
  const { topFunctions, topSymbols } = await import('./profiling.ts');
  console.log(topFunctions(profileDirectory, 40).join('\n'));
  console.log((await topSymbols(profileDirectory, 45)).join('\n'));
  rmSync(profileDirectory, { recursive: true, force: true });
}
