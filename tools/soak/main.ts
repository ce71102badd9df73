// `npm run soak`: runs the stages that have not yet passed on the current version of the code.
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash, randomInt } from 'node:crypto';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { ROOT } from '../tidy/source.ts';
import { loadProgress, type Progress, saveProgress } from './progress.ts';
import { soakStages, type Stage } from './stages.ts';

const HELP = `npm run soak -- [options] [NAME...]

Runs the stages whose names start with NAME (default: all). Stages that already passed on this code are skipped.

  --list      show the stages, their state and their commands
  --restart   discard the saved progress and choose a new seed
  --seed N    use this seed instead of a random one

The reference-* stages are included only if ODRADEK_KAFKA_REFERENCE names a directory with Kafka's protocol
and config definitions (see tools/compare-protocol.ts and tools/compare-configs.ts).
`;
const PROGRESS_FILE = join(ROOT, '.build', 'soak.json');
const REFERENCE_DIRECTORY = process.env['ODRADEK_KAFKA_REFERENCE'];
const STAGE_TIMEOUT_MS = 90 * 60_000;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    list: { type: 'boolean', default: false },
    restart: { type: 'boolean', default: false },
    seed: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});

/** Returns a hash of the tracked files, including uncommitted changes. */
function codeVersion(): string {
  const git = (...args: string[]): Buffer => execFileSync('git', args, { cwd: ROOT, maxBuffer: 1 << 28 });
  return createHash('sha256')
    .update(git('rev-parse', 'HEAD^{tree}'))
    .update(git('diff', 'HEAD'))
    .digest('hex');
}

function commandOf({ args, env = {} }: Stage): string {
  return [...Object.entries(env).map(([name, value]) => `${name}=${value}`), 'node', ...args].join(' ');
}

function runStage(stage: Stage): boolean {
  console.log(`\n=== ${stage.name}: ${commandOf(stage)}`);
  const startedMs = performance.now();
  const { status } = spawnSync(process.execPath, stage.args, {
    cwd: ROOT,
    stdio: 'inherit',
    env: { ...process.env, ...stage.env },
    timeout: STAGE_TIMEOUT_MS,
  });
  const seconds = Math.round((performance.now() - startedMs) / 1000);
  console.log(`=== ${stage.name}: ${status === 0 ? 'passed' : 'FAILED'} in ${seconds} s`);
  return status === 0;
}

function main(): number {
  const seed = values.seed === undefined ? undefined : Number(values.seed);
  if (values.help || (seed !== undefined && !Number.isSafeInteger(seed))) {
    console.log(HELP);
    return values.help ? 0 : 2;
  }
  const version = codeVersion();
  const saved = values.restart ? null : loadProgress(PROGRESS_FILE, version, seed);
  let progress: Progress = saved ?? { version, seed: seed ?? randomInt(1, 2 ** 30), passed: [] };
  const stages = soakStages(progress.seed, REFERENCE_DIRECTORY).filter(
    ({ name }) => positionals.length === 0 || positionals.some((prefix) => name.startsWith(prefix)),
  );
  if (stages.length === 0) {
    console.error(`no stage name starts with ${positionals.join(' or ')}; use --list to see the stages`);
    return 2;
  }
  const hasPassed = ({ name }: Stage): boolean => progress.passed.includes(name);
  if (values.list) {
    for (const stage of stages)
      console.log(`${hasPassed(stage) ? 'passed ' : 'pending'} ${stage.name}: ${commandOf(stage)}`);
    return 0;
  }
  saveProgress(PROGRESS_FILE, progress);
  for (const stage of stages) {
    if (hasPassed(stage) || !runStage(stage)) continue;
    progress = { ...progress, passed: [...progress.passed, stage.name] };
    saveProgress(PROGRESS_FILE, progress);
  }
  const failed = stages.filter((stage) => !hasPassed(stage));
  console.log(`\nseed ${progress.seed}: ${stages.length - failed.length} of ${stages.length} stages passed`);
  for (const stage of failed) console.log(`FAILED ${stage.name}: ${commandOf(stage)}`);
  return failed.length === 0 ? 0 : 1;
}

process.exit(main());
