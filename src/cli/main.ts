/**
 * Entry point of the `odradek` CLI. Commands are loaded lazily so that `--help` and `--version` return
 * quickly.
 */
import { Command, CommanderError } from 'commander';
import { VERSION } from '../base/version.ts';
import { nearestName } from '../base/nearest-name.ts';
import { exitAfterOutput, lineSink } from '../io/process/output.ts';
import { commandArguments, setProcessTitle } from '../io/process/process.ts';
import { disableFastApiCalls } from '../io/process/v8-flags.ts';
import { EXIT_USAGE, exitCodeFor } from './exit-codes.ts';
import { findKafkaTool } from './kafka-tools/names.ts';
import { configureOutput } from './output/command-output.ts';
import { formatError } from './output/format-error.ts';
import { addAliases, normalizeArguments } from './aliases.ts';
import { COMMANDS } from './commands.ts';
import { rewriteSpellings } from './option-spellings.ts';
import { rejectRepeatedOptions } from './repeated-options.ts';
import { startCommand } from './start/command.ts';

const EXAMPLES = `
Examples:
  # Start a broker on 127.0.0.1:9092 with its data in ./odradek-data
  odradek

  # Start a second, independent broker
  odradek --port 19092 --data-dir /tmp/two

  # Start a three-node cluster on ports 9092 to 9094
  odradek --nodes 3

  # Override a broker config
  odradek --set num.partitions=8

  # Start from a Kafka properties file instead of the development defaults
  odradek --config server.properties

  # Create a topic on a running broker
  odradek topics create orders -p 3

Configuration:
  Precedence, highest first: options, environment variables (e.g. KAFKA_LOG_DIRS
  for log.dirs), the config file or development defaults. For all settings, see
  docs/reference/configuration.md in the Odradek repository.

Exit codes:
  0         success or clean shutdown
  1         failure
  2         invalid options or configuration
  130, 143  forced shutdown by a second signal`;

/** Runs the command line. Resolves when the command has finished or the broker is starting. */
async function main(): Promise<void> {
  disableFastApiCalls();
  const args = normalizeArguments(commandArguments());
  const [commandName = ''] = args;
  // Replaces the command line that `ps` shows, where a name=value pair or a URL may hold a password.
  if (args.some((arg) => /[=@]/.test(arg)))
    setProcessTitle(`odradek ${commandName.replace(/^-.*/s, 'start')}`);
  const kafkaTool = findKafkaTool(commandName);
  if (kafkaTool !== undefined) {
    await (await import('./kafka-tools/run-tool.ts')).runKafkaTool(kafkaTool, args.slice(1));
    return;
  }
  const err = lineSink('stderr');
  const program = new Command('odradek');
  const start = startCommand();
  program
    .description('An event-streaming broker compatible with Apache Kafka clients.')
    .usage('[command] [options]')
    .version(VERSION, '-V, --version', 'show the version')
    .helpOption('-h, --help', 'display help for command')
    .helpCommand(false)
    .addCommand(start, { isDefault: true, hidden: true })
    .addHelpText('after', () => `\n${formatCommandList()}\n\n${formatStartOptions(start)}\n${EXAMPLES}`);
  const lazyCommand = COMMANDS.find(({ name }) => name === commandName);
  const loaded = await lazyCommand?.load();
  if (loaded !== undefined) program.addCommand(loaded);
  else if (commandName !== '' && !commandName.startsWith('-') && commandName !== 'start') {
    const nearest = nearestName(commandName.slice(0, 100), ['start', ...COMMANDS.map(({ name }) => name)]);
    const suggestion = nearest === null ? '' : ` (did you mean ${nearest}?)`;
    err(
      `odradek: unknown command "${commandName.slice(0, 100)}"${suggestion}; run "odradek --help" for a list of ` +
        'commands',
    );
    await exitAfterOutput(EXIT_USAGE);
  }
  addAliases(program);
  program.hook('preAction', async (_program, command) => {
    if (command.options.some(({ long }) => long === '--property'))
      (await import('./profile/option-properties.ts')).applyOptionProperties(command);
  });
  configureOutput(program, (command) => `run "${commandPath(command)} --help" for usage`);
  unquoteDefaults(program);
  rejectRepeatedOptions(program);
  try {
    const rewritten = loaded === undefined ? args : [commandName, ...rewriteSpellings(loaded, args.slice(1))];
    await program.parseAsync(rewritten, { from: 'user' });
    if (lazyCommand !== undefined) await exitAfterOutput(0);
  } catch (error) {
    // Commander has already printed its message. It also throws, with code 0, for --help and --version.
    if (error instanceof CommanderError) await exitAfterOutput(error.exitCode === 0 ? 0 : EXIT_USAGE);
    for (const line of formatError(error)) err(line);
    await exitAfterOutput(exitCodeFor(error));
  }
}

/** Makes the help show string defaults as they are typed. Commander would quote them. */
function unquoteDefaults(command: Command): void {
  for (const option of command.options)
    if (typeof option.defaultValue === 'string') option.defaultValueDescription ??= option.defaultValue;
  for (const subcommand of command.commands) unquoteDefaults(subcommand);
}

/** Returns the full command name, such as `odradek groups list`. */
function commandPath(command: Command): string {
  return command.parent === null ? command.name() : `${commandPath(command.parent)} ${command.name()}`;
}

function formatCommandList(): string {
  const commands = [{ name: 'start', summary: 'Start a broker (the default command)' }, ...COMMANDS];
  const width = Math.max(...commands.map(({ name }) => name.length));
  return [
    'Commands (run "odradek COMMAND --help" for details):',
    ...commands.map(({ name, summary }) => `  ${name.padEnd(width)}  ${summary}`),
  ].join('\n');
}

/** Formats the options of `start` for the top-level help. */
function formatStartOptions(command: Command): string {
  const help = command.createHelp();
  const options = help.visibleOptions(command).filter((option) => option.long !== '--help');
  const width = Math.max(...options.map((option) => option.flags.length));
  return [
    'Options for start:',
    ...options.map((option) => help.formatItem(option.flags, width, option.description, help)),
  ].join('\n');
}

void main();
