import type { LazyCommand } from './lazy-command.ts';

/** All commands except `start`, in the order they appear in the help. */
export const COMMANDS: readonly LazyCommand[] = [
  {
    name: 'topics',
    summary: 'Create, list, describe, alter, trim and delete topics',
    load: async () => (await import('./topics/command.ts')).topicsCommand(),
  },
  {
    name: 'produce',
    summary: 'Produce records from standard input or a file',
    load: async () => (await import('./produce/command.ts')).produceCommand(),
  },
  {
    name: 'consume',
    summary: 'Consume records and print them',
    load: async () => (await import('./consume/command.ts')).consumeCommand(),
  },
  {
    name: 'replay',
    summary: 'Resend, copy or import records, or replay dead letters',
    load: async () => (await import('./replay/command.ts')).replayCommand(),
  },
  {
    name: 'mirror',
    summary: 'Mirror a Kafka cluster or restore a bucket, and cut over',
    load: async () => (await import('./mirror/command.ts')).mirrorCommand(),
  },
  {
    name: 'groups',
    summary: 'List, describe and delete groups, and reset offsets',
    load: async () => (await import('./groups/command.ts')).groupsCommand(),
  },
  {
    name: 'transactions',
    summary: 'Inspect transactions and producers; abort hanging transactions',
    load: async () => (await import('./transactions/command.ts')).transactionsCommand(),
  },
  {
    name: 'schemas',
    summary: 'Register, inspect, check and delete schemas',
    load: async () => (await import('./schemas/command.ts')).schemasCommand(),
  },
  {
    name: 'configs',
    summary: 'Describe and alter topic, broker, group and other configs',
    load: async () => (await import('./configs/command.ts')).configsCommand(),
  },
  {
    name: 'acls',
    summary: 'List, add and remove ACLs',
    load: async () => (await import('./acls/command.ts')).aclsCommand(),
  },
  {
    name: 'users',
    summary: 'List, add and remove SCRAM users',
    load: async () => (await import('./users/command.ts')).usersCommand(),
  },
  {
    name: 'quotas',
    summary: 'Manage quotas for users, client IDs and IP addresses',
    load: async () => (await import('./quotas/command.ts')).quotasCommand(),
  },
  {
    name: 'policies',
    summary: 'Bound topic settings and protect topics from deletion',
    load: async () => (await import('./policies/command.ts')).policiesCommand(),
  },
  {
    name: 'top',
    summary: 'Show live traffic by principal, client ID and topic',
    load: async () => (await import('./top/command.ts')).topCommand(),
  },
  {
    name: 'console',
    summary: 'Serve the web console and HTTP API for any Kafka cluster',
    load: async () => (await import('./console/command.ts')).consoleCommand(),
  },
  {
    name: 'certificates',
    summary: 'Generate a CA and TLS certificates for development',
    load: async () => (await import('./certificates/command.ts')).certificatesCommand(),
  },
  {
    name: 'cluster',
    summary: 'Describe the cluster and manage its nodes, features and quorum',
    load: async () => (await import('./cluster/command.ts')).clusterCommand(),
  },
  {
    name: 'log-dirs',
    summary: 'Show disk usage by log directory and partition',
    load: async () => (await import('./cluster/log-dirs.ts')).logDirsCommand(),
  },
  {
    name: 'format',
    summary: "Format a node's storage directories",
    load: async () => (await import('./format/command.ts')).formatCommand(),
  },
  {
    name: 'remap-producers',
    summary: 'Rewrite the producer IDs of an imported partition',
    load: async () => (await import('./remap-producers.ts')).remapProducersCommand(),
  },
  {
    name: 'random-uuid',
    summary: 'Generate a random cluster or directory ID',
    load: async () => (await import('./random-uuid.ts')).randomUuidCommand(),
  },
  {
    name: 'fixture',
    summary: 'Run a temporary broker that a test controls over stdin',
    load: async () => (await import('./fixture/command.ts')).fixtureCommand(),
  },
  {
    name: 'profile',
    summary: 'Manage saved connection profiles',
    load: async () => (await import('./profile/command.ts')).profileCommand(),
  },
  {
    name: 'completion',
    summary: 'Print a completion script for bash, zsh or fish',
    load: async () => (await import('./completion/command.ts')).completionCommand(COMMANDS),
  },
];
