/** The code rules as data: allowed imports, banned APIs, size limits and their exceptions. */

/**
 * The modules that each module may import in addition to `base`. A module is a folder directly under `src/`,
 * except that each subfolder of `broker/` is a separate module.
 */
export const MODULES: Readonly<Record<string, readonly string[]>> = {
  base: [],
  config: [],
  io: [],
  protocol: [],
  records: ['io'],
  log: ['config', 'io', 'records'],
  raft: ['protocol'],
  metadata: ['protocol', 'config'],
  controller: ['protocol', 'config', 'metadata'],
  replication: ['io', 'protocol', 'records', 'log', 'metadata', 'config'],
  tiering: ['config', 'io', 'protocol', 'records', 'log', 'replication'],
  coordinator: ['protocol', 'records', 'metadata', 'config'],
  security: ['io', 'protocol', 'metadata', 'config'],
  client: ['io', 'protocol', 'records', 'security'],
  server: ['config', 'io', 'protocol', 'metadata', 'security'],
  quorum: ['config', 'io', 'protocol', 'records', 'log', 'raft', 'metadata', 'client'],
  'controller-server': [
    'config',
    'io',
    'protocol',
    'records',
    'log',
    'raft',
    'metadata',
    'controller',
    'quorum',
    'security',
    'server',
  ],
  'broker/cluster': ['config', 'io', 'protocol', 'metadata', 'client', 'server'],
  'broker/replicas': [
    'config',
    'io',
    'protocol',
    'records',
    'log',
    'metadata',
    'replication',
    'security',
    'client',
    'server',
    'broker/cluster',
  ],
  'broker/tiering': [
    'config',
    'io',
    'protocol',
    'records',
    'log',
    'metadata',
    'replication',
    'tiering',
    'client',
    'broker/cluster',
  ],
  'broker/coordinators': [
    'config',
    'io',
    'protocol',
    'records',
    'log',
    'metadata',
    'replication',
    'coordinator',
    'client',
    'server',
    'broker/cluster',
    'broker/replicas',
  ],
  'broker/share': [
    'config',
    'io',
    'records',
    'log',
    'metadata',
    'replication',
    'coordinator',
    'client',
    'server',
    'broker/cluster',
    'broker/replicas',
    'broker/coordinators',
  ],
  'broker/api': [
    'config',
    'io',
    'protocol',
    'records',
    'log',
    'metadata',
    'replication',
    'tiering',
    'coordinator',
    'security',
    'client',
    'server',
    'broker/cluster',
    'broker/replicas',
    'broker/coordinators',
    'broker/share',
  ],
  node: [
    'config',
    'io',
    'protocol',
    'records',
    'log',
    'metadata',
    'replication',
    'tiering',
    'security',
    'client',
    'server',
    'quorum',
    'controller-server',
    'broker/cluster',
    'broker/replicas',
    'broker/tiering',
    'broker/coordinators',
    'broker/share',
    'broker/api',
  ],
  schema: [],
  'topic-data': ['io', 'protocol', 'records', 'client', 'schema'],
  gateway: ['config', 'io', 'protocol', 'records', 'security', 'client', 'schema', 'topic-data'],
  embedded: ['config', 'io', 'protocol', 'records', 'security', 'server', 'client', 'node', 'gateway'],
  cli: [
    'config',
    'io',
    'protocol',
    'records',
    'log',
    'metadata',
    'security',
    'client',
    'node',
    'schema',
    'topic-data',
    'gateway',
    'embedded',
  ],
};

/** Modules that must not use async, clocks or I/O. */
export const PURE_MODULES: readonly string[] = ['raft', 'controller', 'coordinator'];

/** The only folders that may call operating system APIs: the port implementations and process support. */
export const SYSTEM_FOLDERS: readonly string[] = ['src/io/node/', 'src/io/process/'];

/** The entry point modules, which select the port implementations. */
export const PORT_SELECTING_MODULES: ReadonlySet<string> = new Set(['cli', 'embedded', 'gateway']);

/** Node modules that only `SYSTEM_FOLDERS` may import. */
export const BANNED_NODE_MODULES: ReadonlySet<string> = new Set(
  [
    'child_process',
    'cluster',
    'crypto',
    'dgram',
    'dns',
    'fs',
    'fs/promises',
    'http',
    'http2',
    'https',
    'net',
    'os',
    'perf_hooks',
    'process',
    'timers',
    'timers/promises',
    'tls',
    'worker_threads',
    'zlib',
  ].map((name) => `node:${name}`),
);

/** Globals and their members that only `SYSTEM_FOLDERS` may use. */
export const BANNED_GLOBALS: ReadonlySet<string> = new Set([
  'Date.now',
  'Math.random',
  'performance',
  'process',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'queueMicrotask',
  'crypto',
  'fetch',
]);

export const MAX_FILE_LINES = 600;
export const MAX_FUNCTION_LINES = 70;

/** Files that exceed `MAX_FILE_LINES`, with their individual limits. Remove an entry once its file fits. */
export const LONG_FILES: Readonly<Record<string, number>> = {};

/** Functions that exceed `MAX_FUNCTION_LINES`, keyed by `file#name`, with their individual limits. */
export const LONG_FUNCTIONS: Readonly<Record<string, number>> = {};
