// Corrupts every byte of every file in a small data directory, one at a time. For each corruption it starts a
// broker and checks the data that the broker serves. The directories come from `sample.ts` and are
// deterministic.
import { fork } from 'node:child_process';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { disableFastApiCalls } from '../../src/io/process/v8-flags.ts';
import { Random } from '../../src/base/random.ts';
import { formatCorruption, allCorruptions, parseCorruption } from './corruptions.ts';
import { SHUTDOWN_MODES, type ShutdownMode, createSample } from './sample.ts';
import { verifyStartup } from './verify-startup.ts';

disableFastApiCalls();

const HELP = `npm run corruption -- [options]

  --end E         how the previous run ended: ${SHUTDOWN_MODES.join(', ')} (default: all)
  --file TEXT     corrupt only files whose path contains TEXT
  --case C        run one corruption, as printed in a failure; use with --end
  --part I/N      run every Nth corruption, starting with the Ith (default 1/1)
  --seed N        seed for choosing the bit to flip in each byte (default 1)
  --minutes N     stop after N minutes and print the position reached (default 120)
  --jobs N        number of worker processes (default 1)
`;

const { values } = parseArgs({
  options: {
    end: { type: 'string' },
    file: { type: 'string', default: '' },
    case: { type: 'string' },
    part: { type: 'string', default: '1/1' },
    seed: { type: 'string', default: '1' },
    minutes: { type: 'string', default: '120' },
    jobs: { type: 'string', default: '1' },
    help: { type: 'boolean', default: false },
  },
});

/** Maximum failures printed per directory, since a single bug often causes hundreds. */
const MAX_PRINTED = 40;

/** Parses a `--part` value such as `2/5`. */
function parsePart(text: string): readonly [index: number, total: number] {
  const [index = 1, total = 1] = text.split('/').map(Number);
  return [index, total];
}

/** Runs this process's share of the corruptions for one shutdown mode and returns the number of failures. */
async function run(mode: ShutdownMode, deadlineMs: number): Promise<number> {
  const [index, total] = parsePart(values.part);
  const sample = await createSample(mode);
  const outcomes = new Map<string, number>();
  const count = (outcome: string): number => {
    const times = (outcomes.get(outcome) ?? 0) + 1;
    outcomes.set(outcome, times);
    return times;
  };
  const corruptions =
    values.case === undefined
      ? allCorruptions(sample.image, new Random(Number(values.seed)))
      : [parseCorruption(values.case)];
  let i = 0;
  for (const corruption of corruptions) {
    if (i++ % total !== index - 1 || !corruption.path.includes(values.file)) continue;
    if (performance.now() > deadlineMs) {
      console.log(`time limit reached at ${formatCorruption(corruption)}`);
      break;
    }
    try {
      count(await verifyStartup(sample, corruption));
    } catch (error) {
      if (count('failed') <= MAX_PRINTED)
        console.log(`${mode}, ${formatCorruption(corruption)}: ${String(error)}`);
    }
  }
  console.log(`${mode}: ${[...outcomes].map(([outcome, times]) => `${times} ${outcome}`).join(', ')}`);
  return outcomes.get('failed') ?? 0;
}

/** Splits the work across child processes and returns how many of them failed. */
async function runInParallel(jobs: number): Promise<number> {
  const args = process.argv.slice(2);
  const [index, total] = parsePart(values.part);
  const codes = Array.from({ length: jobs }, (_, i) => {
    const child = fork(import.meta.filename, [
      ...args,
      '--jobs',
      '1',
      '--part',
      `${index + i * total}/${total * jobs}`,
    ]);
    return new Promise<number>((resolve) => {
      child.on('exit', (code) => resolve(code ?? 1));
    });
  });
  return (await Promise.all(codes)).filter((code) => code !== 0).length;
}

if (values.help) {
  console.log(HELP);
  process.exit(0);
}
const modes = SHUTDOWN_MODES.filter((mode) => values.end === undefined || values.end === mode);
if (modes.length === 0) {
  console.error(`invalid --end "${values.end}"\n\n${HELP}`);
  process.exit(2);
}
const jobs = Number(values.jobs);
let failed = 0;
if (jobs > 1) failed = await runInParallel(jobs);
else {
  const deadlineMs = performance.now() + Number(values.minutes) * 60_000;
  for (const mode of modes) failed += await run(mode, deadlineMs);
}
process.exit(failed === 0 ? 0 : 1);
