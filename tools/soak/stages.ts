/**
 * The stages of `npm run soak`: the test suites with random seeds, plus the tests that are too slow for
 * `.ci/run`.
 */

/** A unit of work that is skipped on resume once it has passed. */
export interface Stage {
  readonly name: string;
  /** Arguments to `node`. */
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** Number of seeds per simulator scenario. `any` lets the seed select a single-broker scenario. */
const SIMULATED_SEEDS: Readonly<Record<string, number>> = {
  limits: 1000,
  any: 1000,
  groups: 500,
  cluster: 500,
  replication: 500,
  reassignments: 250,
  directories: 250,
  corruption: 250,
  transactions: 500,
  'share-groups': 1000,
  tiering: 1000,
  mirroring: 1000,
  balancer: 1000,
  availability: 500,
  'default-timeouts': 250,
  'rack-loss': 40,
};
/** Limits the work lost when a run is interrupted. */
const SEEDS_PER_STAGE = 250;
const INTEROP_SHARDS = 4;
/** The corruption cases are split into this many parts. A run executes one part, selected by the seed. */
const CORRUPTION_PARTS = 20;

/**
 * Returns all stages in execution order, with the unit tests first.
 * @param seed the first simulation seed, also passed to the other randomized stages
 * @param referenceDirectory Kafka's protocol and config definitions; without it, the `reference-*` stages are
 * omitted
 */
export function soakStages(seed: number, referenceDirectory?: string): Stage[] {
  // Threads are on regardless of the number of cores, unless a stage turns them off.
  return allStages(seed, referenceDirectory).map((stage) => ({
    ...stage,
    env: { ODRADEK_THREADS: 'on', ...stage.env },
  }));
}

function allStages(seed: number, referenceDirectory?: string): Stage[] {
  const seedArgs = ['--seed', String(seed)];
  const randomSeedEnv = {
    ODRADEK_ROUNDS: 'full',
    ODRADEK_SEED: String(seed),
    ODRADEK_QUORUM_SEED: String(seed),
  };
  const tests = (name: string, args: readonly string[], env = {}): Stage => ({
    name,
    args: ['tools/run-tests.ts', ...args],
    // With CI set, a missing third-party program fails the stage instead of skipping its tests.
    env: { CI: 'true', ...env },
  });
  return [
    tests('unit', [], randomSeedEnv),
    tests('system', ['--system'], randomSeedEnv),
    tests('cluster-no-threads', ['--system', 'test/cluster/'], { ODRADEK_THREADS: 'off' }),
    tests('tsan', ['--tsan'], randomSeedEnv),
    tests('sanitized', ['--sanitized'], randomSeedEnv),
    { name: 'fuzz-native', args: ['tools/fuzz-native.ts', ...seedArgs] },
    ...Object.entries(SIMULATED_SEEDS).flatMap(([scenario, count]) => simulations(scenario, seed, count)),
    { name: 'sim-raft', args: ['sim/cli/raft.ts', ...seedArgs, '--seeds', '1000', '--jobs', '2'] },
    { name: 'sim-exhaustive', args: ['sim/main.ts', '--exhaustive', ...seedArgs, '--jobs', '2', '--quiet'] },
    { name: 'mutants', args: ['tools/run-mutants.ts'] },
    {
      name: 'corruption',
      args: [
        'test/corruption/main.ts',
        ...seedArgs,
        '--jobs',
        '2',
        '--part',
        `${1 + (seed % CORRUPTION_PARTS)}/${CORRUPTION_PARTS}`,
      ],
    },
    ...['own', 'kcat', 'java'].map((client) => ({
      name: `torture-${client}`,
      args: ['test/torture/main.ts', ...seedArgs, '--client', client, '--kills', '30'],
    })),
    ...Array.from({ length: INTEROP_SHARDS }, (_, i) =>
      tests(`interop-${i + 1}`, ['--interop', `--shard=${i + 1}/${INTEROP_SHARDS}`], {
        ODRADEK_LOGINS: 'all',
        ODRADEK_ROUNDS: 'full',
      }),
    ),
    tests('group-sequences', ['--interop', 'group-sequences'], randomSeedEnv),
    tests('schemathesis', ['--interop', 'http-api/schemathesis'], randomSeedEnv),
    tests('interop-cluster', ['--cluster'], { ODRADEK_ROUNDS: 'full' }),
    tests('third-party', ['--third-party']),
    tests('third-party-cluster', ['--third-party'], { ODRADEK_CLUSTER: '3' }),
    ...['json-schema', 'protobuf-files', 'protobuf-conformance'].map((name) => ({
      name: `public-${name}`,
      args: [`test/public-suites/${name}.suite.ts`],
    })),
    ...chaosRuns(seedArgs),
    ...(referenceDirectory ? referenceComparisons(referenceDirectory) : []),
  ];
}

function chaosRuns(seedArgs: readonly string[]): Stage[] {
  return [
    { name: 'upgrade', args: ['test/chaos/main.ts', ...seedArgs, '--from', '0.4.0', '--minutes', '2'] },
    { name: 'memory', args: ['test/memory/main.ts'] },
    { name: 'memory-portable', args: ['test/memory/main.ts', '--portable'] },
    { name: 'memory-gateway', args: ['test/memory/gateway.ts'] },
    { name: 'scale', args: ['test/scale/main.ts'] },
    {
      name: 'scale-workers',
      args: ['test/scale/main.ts', '--workers=4', '--partitions=100000', '--clean-restart'],
    },
    { name: 'chaos-combined', args: ['test/chaos/main.ts', ...seedArgs, '--minutes=15', '--sasl'] },
    {
      name: 'chaos-dedicated',
      args: [
        'test/chaos/main.ts',
        ...seedArgs,
        '--minutes=15',
        '--nodes=4',
        '--controllers=3',
        '--default-timeouts',
      ],
    },
    { name: 'chaos-workers', args: ['test/chaos/main.ts', ...seedArgs, '--minutes=15', '--workers=2'] },
    {
      name: 'chaos-no-threads',
      args: ['test/chaos/main.ts', ...seedArgs, '--minutes=5'],
      env: { ODRADEK_THREADS: 'off' },
    },
  ];
}

function referenceComparisons(directory: string): Stage[] {
  return [
    { name: 'reference-protocol', args: ['tools/compare-protocol.ts', directory] },
    { name: 'reference-configs', args: ['tools/compare-configs.ts', directory] },
  ];
}

function simulations(scenario: string, firstSeed: number, count: number): Stage[] {
  return Array.from({ length: Math.ceil(count / SEEDS_PER_STAGE) }, (_, i) => ({
    name: `sim-${scenario}-${i + 1}`,
    args: [
      'sim/main.ts',
      ...(scenario === 'any' ? [] : ['--scenario', scenario]),
      `--seed=${firstSeed + i * SEEDS_PER_STAGE}`,
      `--seeds=${Math.min(SEEDS_PER_STAGE, count - i * SEEDS_PER_STAGE)}`,
      '--jobs=2',
      '--quiet',
    ],
  }));
}
