import { ErrorCode } from '../../base/errors.ts';
import { isOperationalError } from '../../base/printable.ts';
import { Admin, type AdminOptions } from '../../client/admin/admin.ts';
import type { ClientPorts } from '../../client/cluster.ts';
import { GroupAdmin } from '../../client/admin/group-admin.ts';
import { describeBrokers } from '../../client/admin/cluster-description.ts';
import { ResourceType } from '../../client/admin/configs.ts';
import { describeMirrors } from '../../client/admin/mirror-admin.ts';
import { describeQuorum } from '../../client/admin/quorum-admin.ts';
import { mirrorConfigs } from '../../config/mirror/setting-definitions.ts';
import { createPorts } from '../../io/node/ports.ts';
import { supportedReleases } from '../../metadata/features/releases.ts';
import { ADVERTISED_FEATURES } from '../../metadata/features/supported-features.ts';
import { configNames } from '../configs/changes.ts';
import { CONFIG_KINDS, parseResourceType } from '../configs/resources.ts';
import { resolveConnection } from '../profile/connection.ts';
import { ProfileStore } from '../profile/profile-store.ts';
import { CLIENT_ID } from '../session.ts';
import type { Candidate, ValueContext } from './candidates.ts';
import { SHELLS } from './scripts.ts';

/** Kept short because the user is waiting at the prompt. */
const LOOKUP_TIMEOUT_MS = 1500;

/** Options that accept a fixed set of values. */
export const FIXED_VALUES: Readonly<Record<string, readonly string[]>> = {
  '--acks': ['all', '1', '0'],
  '--compression': ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
  '--decode-only': ['key', 'value'],
  '--isolation': ['read_uncommitted', 'read_committed'],
  '--log-format': ['human', 'json', 'auto'],
  '--log-level': ['debug', 'info', 'warn', 'error'],
  '--release-version': supportedReleases(),
  '--retention': ['source', 'local'],
};

const SCHEMA_PLACEHOLDERS: readonly string[] = ['subject', 'schema-type', 'compatibility', 'registry-mode'];

/** Commands whose config options refer to broker configs. */
const NODE_COMMANDS: readonly string[] = ['start', 'format'];

/**
 * Returns the candidates for an option value or argument, or null if the shell should complete file names.
 */
export async function completeValue(context: ValueContext): Promise<readonly Candidate[] | null> {
  const { option, placeholder, command } = context;
  if (/file|directory/.test(placeholder)) return null;
  const fixed = FIXED_VALUES[option ?? ''];
  if (fixed !== undefined) return asCandidates(fixed);
  if (option === '--feature') return ADVERTISED_FEATURES.map(({ name }) => ({ word: `${name}=` }));
  if (option === '--profile') return asCandidates(new ProfileStore().list());
  if (placeholder === 'resource-type') return asCandidates(CONFIG_KINDS);
  if (SCHEMA_PLACEHOLDERS.includes(placeholder))
    return asCandidates(await (await import('./schema-values.ts')).schemaValues(context, LOOKUP_TIMEOUT_MS));
  if (placeholder === 'shell') return asCandidates(SHELLS);
  if (placeholder === 'mirror') return await mirrorCandidates(context);
  if (command.parent?.name() === 'mirror' && (option === '--set' || option === '--unset'))
    return asCandidates(Object.keys(mirrorConfigs).map((name) => (option === '--set' ? `${name}=` : name)));
  if (option !== null && /^--(\w+-)?config$|^--set$/.test(option)) return configCandidates(context);
  if (placeholder.startsWith('topic')) return await topicCandidates(context);
  if (placeholder.startsWith('group')) return await groupCandidates(context);
  if (command.parent?.name() === 'cluster' && option === null) return await nodeCandidates(context);
  // The remaining cases complete a positional `name` argument with existing resources. `create` takes a new
  // name, which cannot be completed.
  if (option !== null || placeholder !== 'name' || command.name() === 'create') return [];
  switch (command.parent?.name()) {
    case 'topics':
      return await topicCandidates(context);
    case 'profile':
      return asCandidates(new ProfileStore().list());
    case 'configs':
      return await resourceCandidates(context);
    default:
      return [];
  }
}

function asCandidates(words: readonly string[]): Candidate[] {
  return words.map((word) => ({ word }));
}

/** Returns config names, followed by `=` if the option expects a value. */
function configCandidates({ command, placeholder, args }: ValueContext): Candidate[] {
  const type =
    command.parent?.name() === 'configs'
      ? parseResourceType(args[0] ?? '')
      : NODE_COMMANDS.includes(command.name())
        ? ResourceType.BROKER
        : ResourceType.TOPIC;
  const suffix = placeholder === 'name=value' ? '=' : '';
  return type === null ? [] : configNames(type).map((name) => ({ word: name + suffix }));
}

async function resourceCandidates(context: ValueContext): Promise<Candidate[]> {
  switch (parseResourceType(context.args[0] ?? '')) {
    case ResourceType.TOPIC:
      return await topicCandidates(context);
    case ResourceType.GROUP:
      return await groupCandidates(context);
    case ResourceType.BROKER:
      return [{ word: 'default' }];
    // The `client` kind takes quota entities instead of resource names.
    case null:
      return asCandidates(['user', 'user=', 'client-id', 'client-id=', 'ip', 'ip=']);
    default:
      return [];
  }
}

async function topicCandidates(context: ValueContext): Promise<Candidate[]> {
  return await fetchCandidates(context, async (ports, options) => {
    const listed = await new Admin(ports, options).describeTopics(null);
    return listed
      .filter(({ errorCode, isInternal }) => errorCode === ErrorCode.NONE && !isInternal)
      .map(({ name }) => name);
  });
}

async function groupCandidates(context: ValueContext): Promise<Candidate[]> {
  return await fetchCandidates(context, async (ports, options) => {
    const listed = await new GroupAdmin(ports, options).listGroups();
    return listed.map(({ groupId }) => groupId);
  });
}

async function mirrorCandidates(context: ValueContext): Promise<Candidate[]> {
  return await fetchCandidates(context, async (ports, options) =>
    (await describeMirrors(new Admin(ports, options), null)).map(({ name }) => name),
  );
}

/** Returns the node IDs that are valid arguments for an `odradek cluster` subcommand. */
async function nodeCandidates(context: ValueContext): Promise<Candidate[]> {
  const subcommand = context.command.name();
  return await fetchCandidates(context, async (ports, options) => {
    const admin = new Admin(ports, options);
    const { replicas } = await describeQuorum(admin);
    const replicaIds = (isObserver: boolean) =>
      replicas.filter(({ role }) => (role === 'observer') === isObserver).map(({ nodeId }) => nodeId);
    if (subcommand === 'remove-controller') return replicaIds(false).map(String);
    const brokers = options.bootstrapsFromControllers === true ? [] : await describeBrokers(admin);
    const brokerIds = brokers.map(({ nodeId }) => nodeId);
    if (subcommand === 'unregister') return brokerIds.map(String);
    // For `add-controller`, offer the observers that are not brokers.
    return replicaIds(true)
      .filter((id) => !brokerIds.includes(id))
      .map(String);
  });
}

/**
 * Fetches candidates from the cluster that the command line refers to, or returns none if the request fails.
 * Connections are left open because the process exits right afterwards.
 */
async function fetchCandidates(
  { options }: ValueContext,
  listNames: (ports: ClientPorts, options: AdminOptions) => Promise<string[]>,
): Promise<Candidate[]> {
  const profile = options.get('--profile')?.at(-1);
  const commandConfig = options.get('--command-config')?.at(-1);
  try {
    const {
      bootstrap,
      security,
      bootstrapsFromControllers = false,
    } = resolveConnection({
      timeout: '',
      bootstrapServer: options.get('--bootstrap-server') ?? [],
      bootstrapController: options.get('--bootstrap-controller') ?? [],
      ...(profile === undefined ? {} : { profile }),
      ...(commandConfig === undefined ? {} : { commandConfig }),
    });
    const timeouts = { timeoutMs: LOOKUP_TIMEOUT_MS, requestTimeoutMs: LOOKUP_TIMEOUT_MS };
    const names = await listNames(createPorts(), {
      bootstrap,
      security,
      bootstrapsFromControllers,
      clientId: CLIENT_ID,
      ...timeouts,
    });
    return asCandidates(names.sort());
  } catch (error) {
    if (error instanceof Error && isOperationalError(error)) return [];
    throw error;
  }
}
