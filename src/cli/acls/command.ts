/** Defines `odradek acls` and its subcommands. */
import { Command, Option } from 'commander';
import { collected, withConfirmation, withConnection } from '../command-options.ts';
import { addAcls } from './add.ts';
import { listAcls } from './list.ts';
import { removeAcls } from './remove.ts';

const HELP = `
Kinds: topic, group, cluster (without a name), transaction, token, user. The name "*" stands for all of a kind.

Operations: read, write, create, delete, alter, describe, describe-configs, alter-configs, cluster-action,
idempotent-write, create-tokens, describe-tokens, all. To read, write, delete or alter includes to describe.

Examples:
  odradek acls add topic orders --user anna --operation read,write
  odradek acls add group app- --prefixed --user anna --operation read
  odradek acls remove topic orders --user anna
  odradek acls list --user anna`;

export function aclsCommand(): Command {
  const acls = new Command('acls')
    .helpCommand(false)
    .description('List, add and remove access rights.')
    .addHelpText('after', HELP);
  withFilter(withConnection(acls.command('list [kind] [name...]')))
    .description('Access rights, of all kinds and names if none is given.')
    .addHelpText('after', HELP)
    .action(listAcls);
  withConnection(acls.command('add <kind> [name...]'))
    .description('Allow a user something, or deny it, which goes before every permission.')
    .requiredOption('-u, --user <name>', 'the principal, "*" for all; may be repeated', collected)
    .requiredOption('-o, --operation <operation,...>', 'what; may be repeated', collected)
    .option('--host <address>', 'client IP address (default: all); may be repeated', collected)
    .option('--prefixed', 'with everything whose name begins so')
    .addOption(new Option('--allow', 'add an ALLOW rule (the default)').conflicts('deny'))
    .option('--deny', 'add a DENY rule')
    .option('--dry-run', 'only show what would be added')
    .addHelpText('after', HELP)
    .action(addAcls);
  withFilter(withConfirmation(withConnection(acls.command('remove <kind> [name...]'))))
    .description('Remove access rights; those of all names of the kind if none is given.')
    .option('--dry-run', 'only show what would be removed')
    .addHelpText('after', HELP)
    .action(removeAcls);
  return acls;
}

function withFilter(command: Command): Command {
  return command
    .option('-u, --user <name>', 'only for this principal; may be repeated', collected)
    .option('-o, --operation <operation,...>', 'only for these operations; may be repeated', collected)
    .option('--host <address>', 'only for this address; may be repeated', collected)
    .option('--prefixed', 'only those for everything whose name begins so')
    .addOption(new Option('--allow', 'only ALLOW rules').conflicts('deny'))
    .option('--deny', 'only DENY rules');
}
