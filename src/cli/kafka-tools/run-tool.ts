/** Runs a command line that was written for one of Kafka's scripts. */
import { type Command, CommanderError } from 'commander';
import { VERSION } from '../../base/version.ts';
import { exitAfterOutput, lineSink } from '../../io/process/output.ts';
import { UsageError } from '../command-options.ts';
import { EXIT_FAILURE } from '../exit-codes.ts';
import { configureOutput } from '../output/command-output.ts';
import { formatError } from '../output/format-error.ts';
import { rejectRepeatedOptions } from '../repeated-options.ts';
import { EQUIVALENT_COMMANDS, type KafkaToolName } from './names.ts';

const TOOLS: Partial<Record<KafkaToolName, () => Promise<Command>>> = {
  'kafka-topics': async () => (await import('./topics.ts')).topicsTool(),
};

/** As in Kafka, every failure exits with 1, including invalid options. */
export async function runKafkaTool(name: KafkaToolName, args: readonly string[]): Promise<void> {
  const hint = alternativeTo(name);
  try {
    const tool = await TOOLS[name]?.();
    if (tool === undefined) throw new UsageError(`${name} is not included`);
    tool
      .name(name)
      .description(`Accepts the common options of ${name}; ${hint}.`)
      .version(`${VERSION} (Odradek)`, '--version', 'show the version');
    configureOutput(tool, () => hint);
    rejectRepeatedOptions(tool);
    await tool.parseAsync(withDoubleDashes(tool, args), { from: 'user' });
    if (name !== 'kafka-server-start') await exitAfterOutput(0);
  } catch (error) {
    if (error instanceof CommanderError) await exitAfterOutput(error.exitCode === 0 ? 0 : EXIT_FAILURE);
    const reported = error instanceof UsageError ? new UsageError(`${error.message}; ${hint}`) : error;
    for (const line of formatError(reported)) lineSink('stderr')(line);
    await exitAfterOutput(EXIT_FAILURE);
  }
}

function alternativeTo(name: KafkaToolName): string {
  if (name === 'kafka-server-stop') return 'send SIGTERM to the broker to shut it down cleanly';
  const equivalent = EQUIVALENT_COMMANDS[name];
  return equivalent === null
    ? 'run it from an Apache Kafka distribution'
    : `the equivalent command is "odradek ${equivalent}"`;
}

/** Kafka's option parser also accepts long options with one dash, as in `-list`. */
function withDoubleDashes(tool: Command, args: readonly string[]): string[] {
  const find = (arg: string) => tool.options.find(({ long }) => long === arg || long === `-${arg}`);
  return args.map((arg, i) => {
    const isValue = find(args[i - 1] ?? '')?.required === true;
    return !isValue && !arg.startsWith('--') && find(arg.split('=', 1)[0] ?? '') ? `-${arg}` : arg;
  });
}
