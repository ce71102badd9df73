/** Defines `odradek quotas` and its subcommands. */
import { Command } from 'commander';
import { ConfigOperation } from '../../client/configs.ts';
import { type ConnectionFlags, UsageError, withConnection } from '../command-options.ts';
import { alterQuotas, describeQuotas, isQuotaWord, removeAllQuotas } from '../configs/quotas.ts';

const HELP = `
Clients:
  user=NAME client-id=ID   clients of a user with this id; each word also alone
  user, client-id          all that have no quota of their own
  ip=ADDRESS, ip           an address, every other address

Quotas, each a second:
  producer_byte_rate        bytes produced
  consumer_byte_rate        bytes fetched
  request_percentage        processor time of requests; 100 is all that a broker has
  controller_mutation_rate  partitions created and deleted
  connection_creation_rate  new connections; of addresses only

Examples:
  odradek quotas set user=alice client-id=app producer_byte_rate=1000000
  odradek quotas set client-id consumer_byte_rate=5000000
  odradek quotas set ip=10.0.0.7 connection_creation_rate=20
  odradek quotas remove user=alice client-id=app`;

interface ChangeFlags extends ConnectionFlags {
  readonly dryRun?: boolean;
}

export function quotasCommand(): Command {
  const quotas = new Command('quotas')
    .helpCommand(false)
    .description('Show, set and remove quotas of users, client ids and addresses.')
    .addHelpText('after', HELP);
  withConnection(quotas.command('list [client...]'))
    .description('Quotas that are set; only those of clients that are named, if any.')
    .addHelpText('after', HELP)
    .action(describeQuotas);
  withConnection(quotas.command('set <client-or-quota...>'))
    .description('Set quotas of the clients that are named together.')
    .option('--dry-run', 'only ask the broker whether it would be possible')
    .addHelpText('after', HELP)
    .action(setQuotas);
  withConnection(quotas.command('remove <client-or-quota...>'))
    .description('Remove quotas of the clients that are named together: all, or those named too.')
    .option('--dry-run', 'only ask the broker whether it would be possible')
    .addHelpText('after', HELP)
    .action(removeQuotas);
  return quotas;
}

async function setQuotas(words: readonly string[], flags: ChangeFlags): Promise<void> {
  const { clients, quotas } = sorted(words);
  if (quotas.length === 0) throw new UsageError('say which quota: producer_byte_rate=1000000');
  const changes = quotas.map((word) => {
    const at = word.indexOf('=');
    if (at < 0) throw new UsageError(`${word} has no value: write ${word}=1000000`);
    return { name: word.slice(0, at), operation: ConfigOperation.SET, value: word.slice(at + 1) };
  });
  await alterQuotas(clients, flags, changes);
}

async function removeQuotas(words: readonly string[], flags: ChangeFlags): Promise<void> {
  const { clients, quotas } = sorted(words);
  if (quotas.length === 0) {
    await removeAllQuotas(clients, flags);
    return;
  }
  const changes = quotas.map((name) => {
    if (name.includes('=')) throw new UsageError(`${name} is to be removed: leave its value out`);
    return { name, operation: ConfigOperation.DELETE, value: null };
  });
  await alterQuotas(clients, flags, changes);
}

/** Separates the entity arguments from the quota arguments. @throws UsageError */
function sorted(words: readonly string[]): { clients: string[]; quotas: string[] } {
  const clients = words.filter((word) => !isQuotaWord(word));
  if (clients.length === 0) throw new UsageError('say whose quota: user=name, client-id=id or ip=address');
  return { clients, quotas: words.filter(isQuotaWord) };
}
