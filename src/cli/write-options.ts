import { type Command, Option } from 'commander';

/**
 * Adds the options of a `WritePolicy`. They have no default values, because choosing one overrides a refusal.
 * @param defaults describes what the command does without each option
 */
export function withWritePolicyOptions(
  command: Command,
  {
    partitioning = 'keep, but refuse a key that hashes elsewhere',
    timestamps = 'keep, but refuse a record that retention would delete at once',
  }: { readonly partitioning?: string; readonly timestamps?: string } = {},
): Command {
  return command
    .addOption(
      new Option(
        '--partitioning <mode>',
        `keep partition numbers, or partition by key (default: ${partitioning})`,
      ).choices(['keep', 'key']),
    )
    .addOption(
      new Option(
        '--timestamps <mode>',
        `keep timestamps, or write the current time (default: ${timestamps})`,
      ).choices(['keep', 'now']),
    )
    .option('--allow-internal', "allow writing to an internal topic, such as the schema registry's");
}
