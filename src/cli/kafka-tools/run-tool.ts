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
  cub: async () => (await import('./cluster.ts')).cubTool(),
  'kafka-acls': async () => (await import('./acls.ts')).aclsTool(),
  'kafka-broker-api-versions': async () => (await import('./cluster.ts')).brokerApiVersionsTool(),
  'kafka-cluster': async () => (await import('./cluster.ts')).clusterTool(),
  'kafka-configs': async () => (await import('./configs.ts')).configsTool(),
  'kafka-console-consumer': async () => (await import('./console/consumer.ts')).consoleConsumerTool(),
  'kafka-console-producer': async () => (await import('./console/producer.ts')).consoleProducerTool(),
  'kafka-consumer-groups': async () => (await import('./consumer-groups.ts')).consumerGroupsTool(),
  'kafka-get-offsets': async () => (await import('./get-offsets.ts')).getOffsetsTool(),
  'kafka-metadata-quorum': async () => (await import('./cluster.ts')).metadataQuorumTool(),
  'kafka-server-start': async () => (await import('./server.ts')).serverStartTool(),
  'kafka-storage': async () => (await import('./server.ts')).storageTool(),
  'kafka-topics': async () => (await import('./topics.ts')).topicsTool(),
};

/** Actions, such as `--list`, that are subcommands of the equivalent command. */
const SAME_NAMED_ACTIONS: Partial<Record<KafkaToolName, readonly string[]>> = {
  'kafka-acls': ['list', 'add', 'remove'],
  'kafka-configs': ['describe', 'alter'],
  'kafka-consumer-groups': ['list', 'describe', 'delete', 'delete-offsets', 'reset-offsets'],
  'kafka-topics': ['list', 'create', 'describe', 'alter', 'delete'],
};

/** As in Kafka, every failure exits with 1, including invalid options. */
export async function runKafkaTool(name: KafkaToolName, args: readonly string[]): Promise<void> {
  const hint = alternativeTo(name, args);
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

function alternativeTo(name: KafkaToolName, args: readonly string[]): string {
  if (name === 'kafka-server-stop') return 'send SIGTERM to the broker to shut it down cleanly';
  const equivalent = EQUIVALENT_COMMANDS[name];
  const action = SAME_NAMED_ACTIONS[name]?.find((candidate) => args.includes(`--${candidate}`));
  return equivalent === null
    ? 'run it from an Apache Kafka distribution'
    : `the equivalent command is "odradek ${equivalent}${action === undefined ? '' : ` ${action}`}"`;
}

/** Kafka's option parser also accepts long options with one dash, as in `-list`. */
function withDoubleDashes(tool: Command, args: readonly string[]): string[] {
  const find = (arg: string) =>
    tool.options.find(({ long, short }) => [long, short].some((name) => name === arg || name === `-${arg}`));
  return args.map((arg, i) => {
    const isValue = find(args[i - 1] ?? '')?.required === true;
    return !isValue && /^-[^-]./.test(arg) && find(arg.split('=', 1)[0] ?? '') ? `-${arg}` : arg;
  });
}
