import { type Command, InvalidArgumentError } from 'commander';

/** Wrapper scripts set these and let their callers override them, so the last value wins. */
const OVERRIDABLE: ReadonlySet<string> = new Set([
  '--timeout',
  '--port',
  '--admin-port',
  '--data-dir',
  '--log-level',
  '--log-format',
]);

/**
 * Makes a single-valued option fail when it is given twice with different values, where Commander would
 * silently keep the last one. Applies to the command and its subcommands, except for `OVERRIDABLE` options.
 */
export function rejectRepeatedOptions(command: Command): void {
  for (const option of command.options) {
    // In Commander, `required` means that the option takes a value.
    if (!option.required || option.variadic || OVERRIDABLE.has(option.long ?? '')) continue;
    // Options with a custom parser accumulate values, unless the parser comes from `choices()`.
    if (option.parseArg !== undefined && option.argChoices === undefined) continue;
    const parse = option.parseArg;
    let first: string | undefined;
    option.argParser((value: string, previous: string) => {
      first ??= value;
      if (value !== first)
        throw new InvalidArgumentError(`The option takes a single value and is already set to '${first}'`);
      return parse === undefined ? value : parse(value, previous);
    });
  }
  for (const subcommand of command.commands) rejectRepeatedOptions(subcommand);
}
