/** Assigns test files to suites. Every test file is in `unit`, `system`, `interop` or `third-party`. */
import { globSync } from 'node:fs';
import { sep } from 'node:path';
import { ROOT } from './tidy/source.ts';

/** Test files that run together. */
export interface Suite {
  readonly patterns: readonly string[];
  readonly exclude?: readonly string[];
  /** Files that run only with `ODRADEK_ROUNDS=full`, as in the soak, or when an argument selects them. */
  readonly fullOnly?: readonly string[];
  /** Number of files to run concurrently. */
  readonly concurrency: number;
  readonly env?: Readonly<Record<string, string>>;
}

/**
 * Tests that start processes, clusters or gateways, open released or large data, sweep over crashes or
 * corruption, or replay simulations.
 */
const SYSTEM = [
  'src/log/recovery/{background-verifier,corruption-sweep,header-recovery,log-recovery}.test.ts',
  'src/log/segment/corrupt-truncation-fuzz.test.ts',
  'src/replication/{corrupt-epoch,crashed-copy,interrupted-repair,tail-check}.test.ts',
  'test/{cli,cluster,control,corruption,gateway,memory,mirroring,released,requests,share,storage,stress,tiering}/**/*.test.ts',
  'test/conformance/addon-{compute,network-threads,validation}.test.ts',
  'test/conformance/directory-object-store.test.ts',
  'src/io/node/addon/network-{send,threads}.test.ts',
  'test/embedded/{cluster,manual,tls-limits,types}.test.ts',
  'test/broker/{built-in-share-consumer,classic-groups,fetch-sessions,metadata,open-file-limit}.test.ts',
  'test/broker/{producer-transactions,replica-moves,streams-groups,threads}.test.ts',
  'src/{records/large-batches,log/read/batch-sizes,log/segment/log-truncation}.test.ts',
  'src/controller-server/{metadata-snapshots,quorum,quorum-faults}.test.ts',
  'src/coordinator/group/**/*-model.test.ts',
  'src/coordinator/group/offsets/deleted-topic-cleaner.test.ts',
  'src/io/node/tls/{keystores,network,portable-handshakes,trust-anchors}.test.ts',
  'src/io/node/network-limits.test.ts',
  'src/io/node/addon/tls/*.test.ts',
  'sim/**/{coverage,determinism,regressions}.test.ts',
  'bench/capacity/replay.test.ts',
  'test/broker/{clean-restart,preallocation,produce-fuzz,transaction-cluster}.test.ts',
  'test/conformance/{portable-network,virtual-compute,virtual-network}.test.ts',
  'src/coordinator/group/consumer/assignment/target-assigner.test.ts',
  'test/embedded/{lifecycle,records}.test.ts',
];
const SYSTEM_FULL_ONLY = [
  // A quick run has these in the sanitized suite.
  'src/io/node/addon/network-send.test.ts',
  'src/io/node/addon/tls/{handshake-threads,session}.test.ts',
  'test/conformance/addon-{network-threads,validation}.test.ts',
  'test/stress/*.test.ts',
  // Real processes under faults that the simulators, the chaos run or tests in virtual time also inject.
  'test/cluster/{absent-brokers,client-failover,groups,log-directories,log-directory-moves}.test.ts',
  'test/cluster/{offset-commits,quorum,rack-aware-consumer,snapshot-catch-up,transaction-failover,voters}.test.ts',
  'test/cluster/replication.test.ts',
  'test/cli/{balancing,drains,nodes,workers}.test.ts',
  'test/cli/scenarios/{leader-elections,quorum-changes}.test.ts',
  'test/embedded/cluster.test.ts',
  // Random histories, whose known failures are in compaction-across-replicas.test.ts.
  'test/cluster/compacted-repair-fuzz.test.ts',
  // test/released/commands.test.ts also runs these commands, with every released option.
  'test/cli/{configs,group-types,groups,schemas,topics}.test.ts',
  'test/cli/scenarios/reassignments.test.ts',
  // Slow, and no stored data depends on what they check.
  'test/cli/{aliases,client-files,completion,health,kafka-scripts,profile,progress}.test.ts',
  'test/gateway/{gateway-limits,hosting,registry-analysis}.test.ts',
  'test/gateway/{records-finding,records-paging,tiered-topics}.test.ts',
  'test/cluster/throttled-replicas.test.ts',
  'src/io/node/tls/network.test.ts',
  'test/embedded/types.test.ts',
  'sim/{determinism,balancer/coverage,raft/coverage}.test.ts',
];
/** Long files that would otherwise start last and leave a core idle. */
const START_EARLY = ['test/stress/network-threads.test.ts'];
const INTEROP = ['test/interop/**/*.test.ts'];

/** Interop tests that can also run against three nodes. The others inspect or compare single processes. */
const ON_CLUSTER = [
  'test/interop/clients/client-basics.test.ts',
  'test/interop/clients/codecs.test.ts',
  'test/interop/groups/consumer-groups.test.ts',
  'test/interop/groups/protocol-migration.test.ts',
  'test/interop/groups/consumer-group-lifecycle.test.ts',
  'test/interop/clients/producer-crash.test.ts',
  'test/interop/groups/group-churn.test.ts',
  'test/interop/groups/classic-groups.test.ts',
  'test/interop/clients/numbered-file.test.ts',
  'test/interop/groups/rebalance-crash.test.ts',
  'test/interop/migration/rolling-migration.test.ts',
];

/**
 * Each entry lists files that share a process. Other files get their own: they import little, run
 * only in the soak, or depend on process-wide state such as the addon's threads.
 */
const SHARED_PROCESSES = [
  ['test/broker/[a-l]*.test.ts'],
  ['test/broker/[m-z]*.test.ts'],
  ['test/{mirroring,tiering}/**/*.test.ts'],
  [
    'test/{control,memory,requests,share,storage}/**/*.test.ts',
    'test/cluster/{compaction-across-replicas,dynamic-configs,idle-partitions,in-sync-probe,maintenance*,metrics,replica-metrics}.test.ts',
  ],
  ['test/released/{commands,services,surface}.test.ts'],
  ['test/released/{cluster,data,features,rollback}.test.ts'],
  ['test/cli/{acls,cluster,consume-search,output-faults,policies,produce-transactions,records}.test.ts'],
  ['test/cli/{lost-storage,reassignment-safety,replay,round-trip,secrets,terminal,transactions}.test.ts'],
  [
    'test/cluster/{corrupt-replicas,dedicated-controllers,follower-fetches,format,internal-topics}.test.ts',
    'test/cluster/{machines,producer-retries,queued-responses,reassignment-requests}.test.ts',
  ],
  ['sim/{,raft/}{coverage,determinism,regressions}.test.ts'],
  [
    'test/gateway/{records,records-finding,records-paging,schemas,topic-codec}.test.ts',
    'test/gateway/{replay,replay-positions,replay-sequences}.test.ts',
  ],
  [
    'test/gateway/{access-control,cluster,groups,http-guards,openapi,safety-checks,topics,transactions}.test.ts',
  ],
  ['test/gateway/{authentication,polling-errors,stalled-groups,stream-endings,traffic}.test.ts'],
  ['src/{log,mirroring,records,replication,tiering}/**/*.test.ts'],
  ['src/{controller,controller-server,metadata,quorum,raft}/**/*.test.ts'],
  ['src/{broker,coordinator,node}/**/*.test.ts'],
  [
    'src/server/**/*.test.ts',
    'test/embedded/{faults,imported-partition,records,retention-and-compaction}.test.ts',
    'test/security/{addresses,bad-input,key-set-refresh}.test.ts',
  ],
  [
    'src/io/*.test.ts',
    'src/io/node/tls/{asn1,certificate-generator,keystores}.test.ts',
    'sim/raft/{shrink,slow-freezing}.test.ts',
    'test/{chaos,migration}/**/*.test.ts',
    'test/conformance/virtual-*.test.ts',
  ],
  ['src/{base,cli,client,config,embedded,gateway,protocol,schema,security,topic-data}/**/*.test.ts'],
  ['{bench,console,tools}/**/*.test.ts', 'sim/{checkers,core,replication,virtual}/**/*.test.ts'],
];
/** These measure the memory or the threads of their process. */
const NEVER_SHARED = [
  'src/broker/api/records/produce.test.ts',
  'src/protocol/codec-properties.test.ts',
  'src/records/validate.test.ts',
  'test/broker/{produce-fuzz,threads}.test.ts',
];

/** The suites, keyed by the flag that selects them. */
export const SUITES = {
  unit: {
    patterns: ['{src,console,sim,tools,bench,test}/**/*.test.ts'],
    exclude: [...SYSTEM, ...INTEROP],
    concurrency: 3,
  },
  // These tests mostly wait for timeouts, so more of them can run concurrently.
  system: { patterns: SYSTEM, fullOnly: SYSTEM_FULL_ONLY, concurrency: 4 },
  interop: { patterns: INTEROP, concurrency: 2 },
  cluster: {
    patterns: ON_CLUSTER,
    concurrency: 2,
    env: { ODRADEK_CLUSTER: '3' },
  },
  'third-party': { patterns: ['test/third-party/*.third-party.ts'], concurrency: 2 },
  sanitized: {
    patterns: [
      // The tests that exercise the addon, run against a build with sanitizers.
      'src/io/node/addon/**/*.test.ts',
      'src/io/node/tls/{handshakes,trust-anchors}.test.ts',
      'test/conformance/addon-*.test.ts',
      'test/broker/{fetch,produce,cold-reads}.test.ts',
      'src/log/recovery/background-verifier.test.ts',
      'test/stress/*.test.ts',
    ],
    fullOnly: [
      'src/io/node/addon/tls/{default-cas,network}.test.ts',
      'test/stress/network-threads.test.ts',
      'src/io/node/tls/trust-anchors.test.ts',
      'test/conformance/addon-network.test.ts',
      'test/broker/{fetch,produce,cold-reads}.test.ts',
      'src/log/recovery/background-verifier.test.ts',
    ],
    concurrency: 3,
    env: { ODRADEK_THREADS: 'on' },
  },
  tsan: {
    patterns: [
      // The tests that use the addon's threads, run against a build with ThreadSanitizer.
      'src/io/node/addon/{compute,file-operations,io-pool,network-threads}.test.ts',
      'src/io/node/addon/tls/handshake-threads.test.ts',
      'test/conformance/addon-{compute,disk,network-threads,validation}.test.ts',
      'test/broker/threads.test.ts',
      'src/log/recovery/background-verifier.test.ts',
      'test/stress/*.test.ts',
    ],
    fullOnly: [
      'test/conformance/addon-{compute,disk,network-threads,validation}.test.ts',
      'src/log/recovery/background-verifier.test.ts',
    ],
    concurrency: 2,
    env: { ODRADEK_THREADS: 'on' },
  },
} as const satisfies Record<string, Suite>;

/** Returns the files of a suite as `/`-separated paths relative to the repository root. */
export function filesOf({ patterns, exclude = [] }: Pick<Suite, 'patterns' | 'exclude'>): string[] {
  const excluded = new Set(globSync([...exclude], { cwd: ROOT }));
  return globSync([...patterns], { cwd: ROOT })
    .filter((file) => !excluded.has(file))
    .map((file) => file.replaceAll(sep, '/'))
    .sort();
}

/** Returns the files of a quick or full run of an entire suite, in starting order. */
export function scheduledFiles(suite: Suite, isFull: boolean): string[] {
  const omitted = new Set(isFull ? [] : filesOf({ patterns: suite.fullOnly ?? [] }));
  const early = new Set(filesOf({ patterns: START_EARLY }));
  return filesOf(suite)
    .filter((file) => !omitted.has(file))
    .sort((a, b) => Number(early.has(b)) - Number(early.has(a)));
}

/** Returns the files of each test process. The shared ones take longest, so they come first. */
export function groupIntoProcesses(files: readonly string[]): string[][] {
  const remaining = new Set(files);
  const groups = SHARED_PROCESSES.map((patterns) =>
    filesOf({ patterns, exclude: NEVER_SHARED }).filter((file) => remaining.delete(file)),
  );
  return [...groups.filter((group) => group.length > 0), ...[...remaining].map((file) => [file])];
}
