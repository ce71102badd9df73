/** Defines `odradek acls` and its subcommands. */
import { Command, Option } from 'commander';
import {
  collectValues,
  withConfirmationOption,
  withConnectionOptions,
  withForceOption,
} from '../command-options.ts';
import { addAcls } from './add.ts';
import { listAcls } from './list.ts';
import { removeAcls } from './remove.ts';
import { type Example, withExamples } from '../help-examples.ts';

const HELP = `
Resource types:
  topic, group, cluster, transaction (TransactionalId),
  token (DelegationToken), user
  The cluster resource takes no name. An ACL on the name "*" applies to every
  resource of its type. The list command includes the wildcards and prefixes
  that cover a name. The remove command compares names literally.

Operations:
  read, write, create, delete, alter, describe, describe-configs, alter-configs,
  cluster-action, idempotent-write, create-tokens, describe-tokens, all
  Allowing read, write, delete or alter also allows describe.`;

const EXAMPLES: readonly Example[] = [
  [
    'Allow alice to consume from and produce to a topic',
    'odradek acls add topic orders --user alice --operation read,write',
  ],
  [
    'Allow alice to join any consumer group whose name starts with "app-"',
    'odradek acls add group app- --prefixed --user alice --operation read',
  ],
  ["List alice's ACLs", 'odradek acls list --user alice'],
  ["Remove alice's ACLs for a topic", 'odradek acls remove topic orders --user alice'],
];

export function aclsCommand(): Command {
  const acls = new Command('acls')
    .helpCommand(false)
    .description('List, add and remove access control lists (ACLs).')
    .addHelpText('after', HELP);
  withFilterOptions(withConnectionOptions(acls.command('list [resource-type] [name...]')))
    .description('List all ACLs, or those that apply to a resource, user, operation or host.')
    .option('--exact', 'compare literally, without the wildcards and prefixes that also apply')
    .addHelpText('after', HELP)
    .action(listAcls);
  withForceOption(withConnectionOptions(acls.command('add <resource-type> [name...]')))
    .description('Add ACLs that allow or deny operations on resources. DENY overrides ALLOW.')
    .requiredOption(
      '-u, --user <name>',
      'principal the ACL applies to, or "*" for all users (required; repeatable)',
      collectValues,
    )
    .requiredOption(
      '-o, --operation <operation,...>',
      'operations to allow or deny (required; repeatable)',
      collectValues,
    )
    .option(
      '--host <address>',
      'client IP address or CIDR block (repeatable; default: any host)',
      collectValues,
    )
    .option('--prefixed', 'treat each resource name as a prefix')
    .addOption(new Option('--allow', 'add ALLOW ACLs (default)').conflicts('deny'))
    .option('--deny', 'add DENY ACLs')
    .option('--dry-run', 'show the ACLs without adding them')
    .addHelpText('after', HELP)
    .action(addAcls);
  withFilterOptions(
    withConfirmationOption(withConnectionOptions(acls.command('remove <resource-type> [name...]'))),
  )
    .description(
      'Remove matching ALLOW ACLs, or DENY ACLs with --deny. Without a name, ACLs on all resources of that ' +
        'type are removed.',
    )
    .option('--dry-run', 'show the matching ACLs without removing them')
    .addHelpText('after', HELP)
    .action(removeAcls);
  return withExamples(acls, EXAMPLES);
}

function withFilterOptions(command: Command): Command {
  return command
    .option('-u, --user <name>', 'filter by principal (repeatable)', collectValues)
    .option('-o, --operation <operation,...>', 'filter by operation (repeatable)', collectValues)
    .option('--host <address>', 'filter by client IP address (repeatable)', collectValues)
    .option('--prefixed', 'match only prefixed ACLs')
    .addOption(new Option('--allow', 'match only ALLOW ACLs').conflicts('deny'))
    .option('--deny', 'match only DENY ACLs');
}
