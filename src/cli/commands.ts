import type { LazyCommand } from './lazy-command.ts';

/** All commands except `start`, in the order they appear in the help. */
export const COMMANDS: readonly LazyCommand[] = [
  {
    name: 'topics',
    summary: 'list, create, describe, alter, trim and delete topics',
    load: async () => (await import('./topics/command.ts')).topicsCommand(),
  },
  {
    name: 'produce',
    summary: 'write lines as records',
    load: async () => (await import('./produce/command.ts')).produceCommand(),
  },
  {
    name: 'consume',
    summary: 'print records',
    load: async () => (await import('./consume/command.ts')).consumeCommand(),
  },
  {
    name: 'groups',
    summary: 'list and describe groups of consumers, move their offsets, delete them',
    load: async () => (await import('./groups/command.ts')).groupsCommand(),
  },
  {
    name: 'transactions',
    summary: 'list and describe transactions, and end those that hang',
    load: async () => (await import('./transactions/command.ts')).transactionsCommand(),
  },
  {
    name: 'configs',
    summary: 'describe and alter settings of topics, brokers, groups and clients',
    load: async () => (await import('./configs/command.ts')).configsCommand(),
  },
  {
    name: 'acls',
    summary: 'list, add and remove access rights',
    load: async () => (await import('./acls/command.ts')).aclsCommand(),
  },
  {
    name: 'users',
    summary: 'list, add and remove users with their passwords',
    load: async () => (await import('./users/command.ts')).usersCommand(),
  },
  {
    name: 'quotas',
    summary: 'show and set limits of users, clients and addresses',
    load: async () => (await import('./quotas/command.ts')).quotasCommand(),
  },
  {
    name: 'certificates',
    summary: 'make an authority and certificates of nodes for development',
    load: async () => (await import('./certificates/command.ts')).certificatesCommand(),
  },
  {
    name: 'cluster',
    summary: 'show nodes, features and the quorum of controllers, and change them',
    load: async () => (await import('./cluster/command.ts')).clusterCommand(),
  },
  {
    name: 'log-dirs',
    summary: 'show the sizes of partitions and the room that is left',
    load: async () => (await import('./cluster/log-dirs.ts')).logDirsCommand(),
  },
  {
    name: 'format',
    summary: 'format the directories of a node that will be part of a cluster',
    load: async () => (await import('./format/command.ts')).formatCommand(),
  },
  {
    name: 'random-uuid',
    summary: 'print an id for a cluster or a directory',
    load: async () => (await import('./random-uuid.ts')).randomUuidCommand(),
  },
  {
    name: 'profile',
    summary: 'keep addresses of clusters under names',
    load: async () => (await import('./profile/command.ts')).profileCommand(),
  },
  {
    name: 'completion',
    summary: 'print a script that completes commands in bash, zsh or fish',
    load: async () => (await import('./completion/command.ts')).completionCommand(COMMANDS),
  },
];
