// Runs a suite from `test-suites.ts` with Node's test runner. The default is `unit`; a flag such as
// `--system` selects another. Positional arguments filter files by path substring, and search both `unit` and
// `system` if no suite is given. `--shard=I/N` runs every Nth file, and `--isolate` gives each
// file its own process. Failed tests are never retried.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import process from 'node:process';
import { run } from 'node:test';
import { spec } from 'node:test/reporters';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { IS_FULL } from '../test/harness/rounds.ts';
import { sanitizerEnvironment } from './sanitizers.ts';
import { filesOf, groupIntoProcesses, scheduledFiles, type Suite, SUITES } from './test-suites.ts';
import { formatSlowest, TIMES_VARIABLE } from './test-times.ts';
import { ROOT } from './tidy/source.ts';

const TEST_TIMEOUT_MS = 1_800_000;

const flag = { type: 'boolean' } as const;
const { values, positionals: filters } = parseArgs({
  allowPositionals: true,
  options: {
    system: flag,
    interop: flag,
    cluster: flag,
    'third-party': flag,
    sanitized: flag,
    tsan: flag,
    isolate: flag,
    concurrency: { type: 'string' },
    shard: { type: 'string' },
  },
});
const selectedSuite: Suite | undefined = Object.entries(SUITES).find(([name]) => name in values)?.[1];
const suite: Suite = selectedSuite ?? SUITES.unit;
const candidates =
  selectedSuite === undefined ? [SUITES.unit, SUITES.system].flatMap(filesOf) : filesOf(suite);
const [shard = 1, shardCount = 1] = values.shard?.split('/').map(Number) ?? [];
// Files start in the order of the filters.
const matches = filters.flatMap((filter) => candidates.filter((file) => file.includes(filter)));
const files = [...new Set(filters.length === 0 ? scheduledFiles(suite, IS_FULL) : matches)].filter(
  (_, index) => index % shardCount === shard - 1,
);
if (files.length === 0) {
  console.error(`no test file matches ${filters.join(' ')}: nothing was tested`);
  process.exit(1);
}

process.chdir(ROOT);
Object.assign(process.env, {
  NODE_COMPILE_CACHE: join(ROOT, 'node_modules/.cache/compile'),
  ...suite.env,
  ...process.env,
  // .ci/install puts the programs from conda-forge there.
  PATH: [process.env['PATH'], join(ROOT, '.build/tools/bin')].join(delimiter),
  ...(values.sanitized === true ? sanitizerEnvironment('address') : {}),
  ...(values.tsan === true ? sanitizerEnvironment('thread') : {}),
});
const entryDirectory = mkdtempSync(join(tmpdir(), 'odradek-tests-'));
process.once('exit', () => rmSync(entryDirectory, { recursive: true, force: true }));
if (process.env['CI'] === 'true') {
  const timesPath = join(entryDirectory, 'times.jsonl');
  writeFileSync(timesPath, '');
  process.env[TIMES_VARIABLE] = timesPath;
  process.once('beforeExit', () => console.log(`\n${formatSlowest(timesPath)}`));
}
const interruption = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => interruption.abort());

let hasFailed = false;
process.exitCode = 1;
run({
  files: values.isolate === true ? files : groupIntoProcesses(files).map(entryPointOf),
  execArgv: [`--import=${urlOf('test-setup.mjs')}`],
  concurrency: Number(values.concurrency ?? suite.concurrency),
  timeout: TEST_TIMEOUT_MS,
  signal: interruption.signal,
})
  .on('test:fail', () => (hasFailed = true))
  .on('end', () => (process.exitCode = hasFailed ? 1 : 0))
  .compose(spec)
  .pipe(process.stdout);

function entryPointOf(group: readonly string[]): string {
  const [first = ''] = group;
  if (group.length === 1) return first;
  const path = join(entryDirectory, `${first.replaceAll('/', '-')}-and-others.mjs`);
  const [module, root, list] = [urlOf('shared-process.ts'), ROOT, group].map((value) =>
    JSON.stringify(value),
  );
  writeFileSync(path, `import { runFiles } from ${module};\nrunFiles(${root}, ${list});\n`);
  return path;
}

function urlOf(tool: string): string {
  return pathToFileURL(join(import.meta.dirname, tool)).href;
}
