/** Defines `odradek quotas` and its subcommands. */
import { Command } from 'commander';
import { ConfigOperation } from '../../client/admin/configs.ts';
import {
  expandUnits,
  type ConnectionFlags,
  UsageError,
  withConnectionOptions,
  type ForceFlags,
  withForceOption,
} from '../command-options.ts';
import { alterQuotas, describeQuotas, isQuotaArgument, removeAllQuotas } from '../configs/quotas.ts';
import { type Example, withExamples } from '../help-examples.ts';

const HELP = `
Entities:
  user=NAME, client-id=ID  a user, a client ID, or the combination of both
  ip=ADDRESS               a client IP address
  user, client-id, ip      the default entity of that type

Quotas (per broker):
  producer_byte_rate        bytes produced per second
  consumer_byte_rate        bytes fetched per second
  request_percentage        CPU time for handling requests; 100 equals one core
  controller_mutation_rate  partitions created or deleted per second
  connection_creation_rate  new connections per second (ip entities only)`;

const EXAMPLES: readonly Example[] = [
  [
    'Limit a user and client ID to a produce rate of 1 MB/s',
    'odradek quotas set user=alice client-id=app producer_byte_rate=1000000',
  ],
  [
    'Set the default fetch quota for all client IDs',
    'odradek quotas set client-id consumer_byte_rate=5000000',
  ],
  [
    'Limit the connection rate of an IP address',
    'odradek quotas set ip=10.0.0.7 connection_creation_rate=20',
  ],
  ['Remove all quotas of an entity', 'odradek quotas remove user=alice client-id=app'],
  ['List the quotas of a user', 'odradek quotas list user=alice'],
];

interface QuotaChangeFlags extends ConnectionFlags, ForceFlags {
  readonly dryRun?: boolean;
}

export function quotasCommand(): Command {
  const quotas = new Command('quotas')
    .helpCommand(false)
    // Commander allows one variadic argument, so `set` and `remove` spell out their own usage.
    .configureHelp({ subcommandTerm: (command) => `${command.name()} ${command.usage()}` })
    .description('List, set and remove quotas for users, client IDs and IP addresses.')
    .addHelpText('after', HELP);
  withConnectionOptions(quotas.command('list [entity...]'))
    .description('List quotas, optionally filtered by entity.')
    .addHelpText('after', HELP)
    .action(describeQuotas);
  withForceOption(withConnectionOptions(quotas.command('set <entity...>')))
    .usage('[options] <entity...> <quota=value...>')
    .description('Set one or more quotas for an entity.')
    .option('--dry-run', 'validate the change on the broker without applying it')
    .addHelpText('after', HELP)
    .action(setQuotas);
  withConnectionOptions(quotas.command('remove <entity...>'))
    .usage('[options] <entity...> [quota...]')
    .description('Remove the named quotas from an entity, or all of its quotas if none is named.')
    .option('--dry-run', 'validate the change on the broker without applying it')
    .addHelpText('after', HELP)
    .action(removeQuotas);
  return withExamples(quotas, EXAMPLES);
}

async function setQuotas(args: readonly string[], flags: QuotaChangeFlags): Promise<void> {
  const { entityArgs, quotas } = splitArguments(args);
  if (quotas.length === 0)
    throw new UsageError('no quota specified; add one such as producer_byte_rate=1000000');
  const changes = quotas.map((arg) => {
    const separator = arg.indexOf('=');
    if (separator < 0)
      throw new UsageError(`missing value for quota ${arg}; for example, use ${arg}=1000000`);
    const name = arg.slice(0, separator);
    return { name, operation: ConfigOperation.SET, value: expandUnits(name, arg.slice(separator + 1)) };
  });
  await alterQuotas(entityArgs, flags, changes);
}

async function removeQuotas(args: readonly string[], flags: QuotaChangeFlags): Promise<void> {
  const { entityArgs, quotas } = splitArguments(args);
  if (quotas.length === 0) {
    await removeAllQuotas(entityArgs, flags);
    return;
  }
  const changes = quotas.map((name) => {
    if (name.includes('='))
      throw new UsageError(`invalid argument "${name}": specify the quota to remove without a value`);
    return { name, operation: ConfigOperation.DELETE, value: null };
  });
  await alterQuotas(entityArgs, flags, changes);
}

/**
 * Separates the entity arguments from the quota arguments.
 * @throws UsageError
 */
function splitArguments(args: readonly string[]): { entityArgs: string[]; quotas: string[] } {
  const entityArgs = args.filter((arg) => !isQuotaArgument(arg));
  if (entityArgs.length === 0)
    throw new UsageError('no entity specified; add user=NAME, client-id=ID or ip=ADDRESS');
  return { entityArgs, quotas: args.filter(isQuotaArgument) };
}
