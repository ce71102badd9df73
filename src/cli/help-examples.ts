import type { Command } from 'commander';

export type Example = readonly [description: string, commandLine: string];

/**
 * Appends the examples to a command's help. Each subcommand's help gets only the examples that invoke it, so
 * call this after the subcommands have been added.
 */
export function withExamples(command: Command, examples: readonly Example[]): Command {
  for (const subcommand of command.commands) {
    const invocation = `odradek ${command.name()} ${subcommand.name()} `;
    const matching = examples.filter(([, commandLine]) => `${commandLine} `.startsWith(invocation));
    if (matching.length > 0) subcommand.addHelpText('after', formatExamples(matching));
  }
  return command.addHelpText('after', formatExamples(examples));
}

function formatExamples(examples: readonly Example[]): string {
  const entries = examples.map(([description, commandLine]) => `  # ${description}\n  ${commandLine}`);
  return `\nExamples:\n${entries.join('\n\n')}`;
}
