/** Defines `odradek policies` and its subcommands. */
import { Command } from 'commander';
import { withConnectionOptions, withForceOption } from '../command-options.ts';
import { type Example, withExamples } from '../help-examples.ts';
import { deletePolicy, setPolicy } from './alter.ts';
import { checkPolicies } from './check.ts';
import { listPolicies } from './list.ts';

const HELP = `
Settings:
  topics=PATTERNS              topic names, with * as the wildcard (required)
  exclude=PATTERNS             exceptions to topics
  partitions.min|max=N         bounds on the partition count
  replication.factor.min|max=N bounds on the replication factor
  CONFIG.min|max=N             bounds on a numeric topic config
  CONFIG.allowed=VALUES        allowed values of any other topic config
  name.allowed=PATTERNS        allowed names of new topics
  deletion.protection=true     reject topic deletion`;

const EXAMPLES: readonly Example[] = [
  ['Limit the retention of all topics', "odradek policies set limits 'topics=*' retention.ms.max=30d"],
  ['Protect topics from deletion', "odradek policies set prod 'topics=prod-*' deletion.protection=true"],
  ['List the violations of existing topics', 'odradek policies check'],
  ['Delete one rule', 'odradek policies delete limits retention.ms.max'],
];

const DRY_RUN_HELP = 'validate the change on the controller without applying it';

export function policiesCommand(): Command {
  const policies = new Command('policies')
    .helpCommand(false)
    .description('Bound the settings of topics by name pattern, and protect topics from deletion.')
    .addHelpText('after', HELP);
  withConnectionOptions(policies.command('list [policy...]'))
    .description('List policies and their settings.')
    .action(listPolicies);
  withForceOption(withConnectionOptions(policies.command('set <policy> <setting=value...>')))
    .description('Create a policy, or change some of its settings.')
    .option('--dry-run', DRY_RUN_HELP)
    .addHelpText('after', HELP)
    .action(setPolicy);
  withConnectionOptions(policies.command('delete <policy> [setting...]'))
    .description('Delete a policy, or only the named settings.')
    .option('--dry-run', DRY_RUN_HELP)
    .action(deletePolicy);
  withConnectionOptions(policies.command('check [policy...]'))
    .description('List the violations of existing topics. Exits with 1 if there are any.')
    .action(checkPolicies);
  return withExamples(policies, EXAMPLES);
}
