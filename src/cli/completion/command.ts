/** Defines `odradek completion`, which prints shell completion scripts and serves their `--line` queries. */
import { Command, Option } from 'commander';
import { exitAfterOutput, lineSink } from '../../io/process/output.ts';
import { UsageError } from '../command-options.ts';
import type { LazyCommand } from '../lazy-command.ts';
import { startCommand } from '../start/command.ts';
import { completeLine, type CommandTree } from './candidates.ts';
import { completionScript, FILES_MARKER, SHELLS } from './scripts.ts';
import { completeValue } from './values.ts';

const HELP = `
To enable completion in every new shell:
  bash  echo 'source <(odradek completion bash)' >> ~/.bashrc
  zsh   echo 'source <(odradek completion zsh)' >> ~/.zshrc  # after compinit
  fish  odradek completion fish > ~/.config/fish/completions/odradek.fish`;

/** @param commands all commands except `start` */
export function completionCommand(commands: readonly LazyCommand[]): Command {
  return new Command('completion')
    .argument('[shell]', 'bash, zsh or fish (required)')
    .description('Print a shell script that completes commands, options, topics, groups and config names.')
    .addOption(new Option('--line <text>', 'print the completions for a partial command line').hideHelp())
    .allowExcessArguments(false)
    .addHelpText('after', HELP)
    .action(async (shell: string | undefined, { line }: { readonly line?: string }) => {
      const out = lineSink('stdout');
      if (line !== undefined) {
        const candidates = await completeLine(line, commandTree(commands), completeValue);
        if (candidates === null) out(FILES_MARKER);
        else
          for (const { word, description } of candidates)
            out(description === undefined ? word : `${word}\t${description}`);
        await exitAfterOutput(0);
      }
      const script = completionScript(shell ?? '');
      if (script === undefined)
        throw new UsageError(`missing or unsupported shell; specify one of ${SHELLS.join(', ')}`);
      out(script.trimEnd());
    });
}

/** Builds the completion tree from `start` and the given commands. */
export function commandTree(commands: readonly LazyCommand[]): CommandTree {
  const start = startCommand();
  return {
    start,
    commands: [
      { word: 'start', description: 'Start a broker' },
      ...commands.map(({ name, summary }) => ({ word: name, description: summary })),
    ],
    load: async (name) =>
      name === 'start' ? start : ((await commands.find((command) => command.name === name)?.load()) ?? null),
  };
}
