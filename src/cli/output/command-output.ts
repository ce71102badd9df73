import type { Command } from 'commander';
import { lineSink } from '../../io/process/output.ts';

/**
 * Redirects the output of a command and its subcommands, and makes them throw instead of exiting.
 * @param usageHint returns the advice that ends a usage error
 */
export function configureOutput(command: Command, usageHint: (command: Command) => string): void {
  // By default, Commander does not wrap descriptions next to long command or option names.
  command.configureHelp({ ...command.configureHelp(), minWidthToWrap: 25 });
  command.exitOverride().configureOutput({
    writeOut: (text) => lineSink('stdout')(text.trimEnd()),
    writeErr: (text) => lineSink('stderr')(text.trimEnd()),
    outputError: (text, write) =>
      write(
        `${text
          .trim()
          .replace(/^error:/, 'odradek:')
          // A misplaced argument or the value of a misspelled option may be a password.
          .replace(/(too many arguments.*? but got \d+):.*/s, '$1')
          .replace(/(unknown option '--[^=']*)=.*'/s, "$1'")
          .replaceAll('\n', ' ')}; ${usageHint(command)}`,
      ),
  });
  for (const subcommand of command.commands) configureOutput(subcommand, usageHint);
}
