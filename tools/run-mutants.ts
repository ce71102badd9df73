// Verifies that the simulator detects bugs. Applies each patch in sim/mutants/ to a copy of the sources, runs
// the simulator, and expects a violation of the invariant that the patch names. Only externally visible
// invariants are used, since the broker's internal assertions are covered by unit tests.
//
// `--search N` tries the first N seeds instead of replaying the pinned one.
// `--pin` writes a newly found seed into the patch.
// `--only TEXT` selects mutants by name and may be repeated.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { listFiles } from './tidy/source.ts';

const ROOT = resolve(import.meta.dirname, '..');
const RUN_TIMEOUT_MS = 600_000;
/** Number of seeds to search when the pinned seed no longer detects a mutant. */
const SEARCH_SEEDS = '1000';
const RAFT_SEARCH_SEEDS = '1000';

/** A deliberately injected bug, described by the header of its patch. */
interface Mutant {
  readonly path: string;
  /** The invariant that must detect it, as printed by the simulator. */
  readonly invariant: string;
  /** A seed known to detect it. */
  readonly seed: number;
  /** The required scenario, or null if the seed selects one. */
  readonly scenario: string | null;
  /**
   * The script and arguments that run the broker simulator, or the quorum simulator if the header has
   * `Simulator: raft`.
   */
  readonly command: readonly string[];
}

const { values } = parseArgs({
  options: { search: { type: 'string' }, only: { type: 'string', multiple: true }, pin: { type: 'boolean' } },
});

/** Parses the patch header: `Invariant:` and `Seed:` are required, `Scenario:` and `Simulator:` optional. */
function readMutant(path: string): Mutant {
  const header = readFileSync(join(ROOT, path), 'utf8').split(/^(?:diff --git|---) /m)[0] ?? '';
  const invariant = /^Invariant: (.+)$/m.exec(header)?.[1];
  const seed = /^Seed: (\d+)$/m.exec(header)?.[1];
  if (invariant === undefined || seed === undefined)
    throw new Error(`${path} is missing an Invariant: or Seed: header`);
  const scenario = /^Scenario: ([\w-]+)$/m.exec(header)?.[1] ?? null;
  const isRaft = /^Simulator: raft$/m.test(header);
  const command = isRaft ? ['sim/cli/raft.ts'] : ['sim/main.ts', '--outside'];
  return { path, invariant, seed: Number(seed), scenario, command };
}

/** Copies the sources to a temporary directory. All mutants share it, and so Node's compile cache. */
function copySources(): string {
  const copy = mkdtempSync(join(tmpdir(), 'odradek-mutant-'));
  for (const part of ['src', 'sim', 'package.json'])
    cpSync(join(ROOT, part), join(copy, part), { recursive: true });
  symlinkSync(join(ROOT, 'node_modules'), join(copy, 'node_modules'));
  return copy;
}

function applyPatch(mutant: Mutant, copy: string, ...flags: string[]): void {
  const apply = spawnSync('git', ['apply', '--verbose', ...flags, join(ROOT, mutant.path)], {
    cwd: copy,
    encoding: 'utf8',
    // Keeps git from treating the copy as part of an enclosing repository.
    env: { ...process.env, GIT_CEILING_DIRECTORIES: tmpdir() },
  });
  if (apply.status !== 0)
    throw new Error(`${mutant.path} no longer applies; regenerate it.\n${apply.stderr}`);
}

/**
 * Whether the simulator in `copy` fails with the expected invariant. Falls back to a seed search, because
 * unrelated changes can invalidate the pinned seed.
 */
function isDetected(mutant: Mutant, copy: string): boolean {
  const isRaft = mutant.command[0] === 'sim/cli/raft.ts';
  const searchArgs = ['--until', mutant.invariant, ...(isRaft ? [] : ['--jobs', '2', '--quiet'])];
  const search = (count: string): string[] => ['--seed', '1', '--seeds', count, ...searchArgs];
  if (values.search !== undefined) return isDetectedBy(mutant, copy, search(values.search));
  if (isDetectedBy(mutant, copy, ['--seed', String(mutant.seed)])) return true;
  const count = isRaft ? RAFT_SEARCH_SEEDS : SEARCH_SEEDS;
  console.log(
    `       pinned seed ${mutant.seed} no longer detects it; searching ${count} seeds (use --pin to ` +
      'save the result)',
  );
  return isDetectedBy(mutant, copy, search(count));
}

function isDetectedBy(mutant: Mutant, copy: string, seedArgs: readonly string[]): boolean {
  const scenario = mutant.scenario === null ? [] : ['--scenario', mutant.scenario];
  const run = spawnSync(process.execPath, [...mutant.command, ...seedArgs, ...scenario], {
    cwd: copy,
    encoding: 'utf8',
    env: { ...process.env, NODE_COMPILE_CACHE: join(copy, 'compile-cache') },
    timeout: RUN_TIMEOUT_MS,
    maxBuffer: 1 << 26,
  });
  const failures = run.stdout.match(/^FAILED .*\n.*$/gm) ?? [];
  const failureSummary =
    failures.find((text) => text.includes(mutant.invariant)) ?? failures[0] ?? `exit code ${run.status}`;
  const detected = run.status === 1 && run.stdout.includes(mutant.invariant);
  console.log(`${detected ? 'found ' : 'MISSED'} ${mutant.path}: ${failureSummary}`);
  const seed = /seed (\d+)/.exec(failureSummary)?.[1];
  if (detected && seed !== undefined && seedArgs.includes('--seeds')) {
    const args = [...mutant.command, '--seed', seed, ...scenario];
    const control = spawnSync(process.execPath, args, {
      cwd: ROOT,
      stdio: 'ignore',
      timeout: RUN_TIMEOUT_MS,
    });
    if (control.error !== undefined) throw control.error;
    if (control.status !== 0) throw new Error(`node ${args.join(' ')} fails even without ${mutant.path}`);
  }
  if (detected && values.pin === true && seed !== undefined) {
    const path = join(ROOT, mutant.path);
    writeFileSync(path, readFileSync(path, 'utf8').replace(/^Seed: \d+$/m, `Seed: ${seed}`));
  }
  return detected;
}

const mutants = listFiles('sim/mutants/*.patch')
  .filter((path) => values.only?.some((text) => path.includes(text)) ?? true)
  .map(readMutant);
if (mutants.length === 0) throw new Error('no mutants were found');
let missed = 0;
const sources = copySources();
try {
  for (const mutant of mutants) {
    applyPatch(mutant, sources);
    if (!isDetected(mutant, sources)) missed++;
    applyPatch(mutant, sources, '--reverse');
  }
} finally {
  rmSync(sources, { recursive: true, force: true });
}
console.log(`${mutants.length - missed} of ${mutants.length} mutants were detected`);
process.exit(missed === 0 ? 0 : 1);
