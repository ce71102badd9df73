// Runs a suite from `test-suites.ts` with Node's test runner. The default is `unit`; a flag such as
// `--system` selects another. Positional arguments filter files by path substring, and search both `unit` and
// `system` if no suite is given. `--shard=I/N` runs every Nth file. Failed tests are never retried.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { sanitizerEnvironment } from './sanitizers.ts';
import { filesOf, type Suite, SUITES } from './test-suites.ts';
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
    shard: { type: 'string' },
  },
});
const selectedSuite: Suite | undefined = Object.entries(SUITES).find(([name]) => name in values)?.[1];
const suite: Suite = selectedSuite ?? SUITES.unit;
const candidates =
  selectedSuite === undefined && filters.length > 0
    ? [SUITES.unit, SUITES.system].flatMap(filesOf)
    : filesOf(suite);
const files = candidates.filter(
  (file) => filters.length === 0 || filters.some((filter) => file.includes(filter)),
);
if (files.length === 0) {
  console.error(`no test file matches ${filters.join(' ')}: nothing was tested`);
  process.exit(1);
}

const { status } = spawnSync(
  process.execPath,
  [
    `--import=${pathToFileURL(join(import.meta.dirname, 'test-setup.mjs')).href}`,
    '--test',
    `--test-concurrency=${suite.concurrency}`,
    `--test-timeout=${TEST_TIMEOUT_MS}`,
    '--test-reporter=spec',
    ...(values.shard === undefined ? [] : [`--test-shard=${values.shard}`]),
    ...files,
  ],
  {
    cwd: ROOT,
    stdio: 'inherit',
    env: {
      NODE_COMPILE_CACHE: join(ROOT, 'node_modules/.cache/compile'),
      ...suite.env,
      ...process.env,
      ...(values.sanitized === true ? sanitizerEnvironment('address') : {}),
      ...(values.tsan === true ? sanitizerEnvironment('thread') : {}),
    },
  },
);
process.exit(status === 0 ? 0 : 1);
