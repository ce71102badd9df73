/** Defines `odradek mirror` and its subcommands. */
import { Command } from 'commander';
import {
  joinValues,
  withConfirmationOption,
  withConnectionOptions,
  withForceOption,
} from '../command-options.ts';
import { type Example, withExamples } from '../help-examples.ts';
import { alterMirror, createMirror, deleteMirror, pauseMirror, resumeMirror } from './changes.ts';
import { checkMirror } from './check.ts';
import { type CutoverFlags, runCutover } from './cutover.ts';
import { withSettingOptions, withSourceOptions } from './settings.ts';
import { showStatus } from './status.ts';
import { verify } from './verify.ts';

const EXAMPLES: readonly Example[] = [
  ['Check whether a cluster can be mirrored', 'odradek mirror check -b kafka:9092'],
  ['Show what a bucket can restore', 'odradek mirror check --source s3://bucket/prefix'],
  ['Mirror all topics and groups', 'odradek mirror create prod --source kafka:9092'],
  ['Restore one topic', 'odradek mirror create old --source s3://bucket/prefix --topic orders'],
  ['Limit what each broker reads per second', 'odradek mirror alter prod --throttle 50MB'],
  ['Wait until the mirror has caught up', 'odradek mirror status prod --wait --timeout 1h'],
  ['Compare both sides record by record', 'odradek mirror verify prod'],
  ['Pause one topic', 'odradek mirror pause prod --topic orders'],
  ['Skip the records that expired before they were copied', 'odradek mirror resume prod --accept-loss'],
  ['Cut over, after stopping the clients of the source', 'odradek mirror promote prod --timeout 5m'],
  ['Show what a failover would lose', 'odradek mirror failover prod --dry-run'],
  ['End a trial', 'odradek mirror delete prod --delete-topics'],
];

const CUTOVERS = [
  ['promote', 'Make topics writable once they have all records and group offsets of the source.'],
  ['failover', 'Make topics writable without the source, and report what may be missing.'],
] as const;

export function mirrorCommand(): Command {
  const mirror = new Command('mirror')
    .helpCommand(false)
    .description('Copy a Kafka cluster or a bucket with its offsets. --bootstrap-server is the destination.');
  const subcommand = (usage: string): Command => withConnectionOptions(mirror.command(usage));
  const forTopics = (usage: string): Command =>
    subcommand(usage).option(
      '--topic <topic,...>',
      'only these topics (repeatable; default: all)',
      joinValues,
    );
  const forNewSource = (usage: string): Command =>
    withSettingOptions(subcommand(usage)).option(
      '--backup <id>',
      'the backup to restore if the bucket has several, ID@ISO_DATE for the state before the next leader ' +
        'change, ID@MILLISECONDS for the state before a reported loss, or "none"',
    );
  forNewSource('check')
    .summary('List blockers and missing permissions, and estimate the size.')
    .description(
      'List blockers and missing permissions, and estimate the size. Changes nothing. --bootstrap-server is ' +
        'the source or, with --source, a destination to check for conflicts.',
    )
    .action(checkMirror);
  forNewSource('create <name>')
    .description('Start copying a source into read-only topics.')
    .action(createMirror);
  withSettingOptions(subcommand('alter <mirror>'))
    .description("Change a mirror's settings. A list of patterns replaces the previous one.")
    .option('--unset <setting,...>', 'restore the default of a setting, e.g. topics.exclude', joinValues)
    .action(alterMirror);
  forTopics('status [mirror]')
    .alias('list')
    .description('Show lag and problems. Fails if a mirror is stopped, failing or in an unknown state.')
    .option('--partitions', 'show each partition')
    .option('--wait', 'wait, up to --timeout, until everything that the source has now is copied')
    .action(showStatus);
  withSourceOptions(forTopics('verify <mirror>'))
    .description('Compare both sides record by record, from this machine. Clears tombstones-unchecked.')
    .action(verify);
  forTopics('pause <mirror>').description('Suspend copying.').action(pauseMirror);
  withConfirmationOption(forTopics('resume <mirror>'))
    .description('Continue copying, and retry the stopped partitions.')
    .option('--accept-loss', 'continue without the records or tombstones that have expired on the source')
    .action(resumeMirror);
  for (const [mode, description] of CUTOVERS)
    withConfirmationOption(forTopics(`${mode} <mirror>`))
      .description(description)
      .option('--dry-run', 'show the blockers and consequences without changing anything')
      .action((name: string, flags: CutoverFlags) => runCutover(mode, name, flags));
  withForceOption(withConfirmationOption(subcommand('delete <mirror>')))
    .description('Delete a mirror. Writable topics are kept.')
    .option('--delete-topics', 'also delete its read-only topics and their records')
    .action(deleteMirror);
  return withExamples(mirror, EXAMPLES);
}
