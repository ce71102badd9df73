/** Builds commands from tables of Kafka's options and actions. */
import { Command, Option } from 'commander';
import { lineSink } from '../../io/process/output.ts';
import { collectValues, type ConnectionFlags, UsageError } from '../command-options.ts';
import { readClientProperties } from '../profile/client-properties.ts';

export interface ToolFlags {
  readonly bootstrapServer?: string;
  readonly bootstrapController?: string;
  /** The name of `--bootstrap-server` in some tools before Kafka 4.0. */
  readonly brokerList?: string;
  readonly commandConfig?: string | undefined;
  /** In milliseconds. */
  readonly timeout?: string;
}

/** Options are in Commander's syntax. A trailing `...` makes an option repeatable. */
export interface ToolAction<Flags> {
  readonly required?: readonly string[];
  readonly optional?: readonly string[];
  run(flags: Flags, connection: ConnectionFlags): Promise<void>;
}

export const CONNECTION_OPTIONS = ['--bootstrap-server <host:port>', '--command-config <file>'];

/** The default of the Java admin client's `default.api.timeout.ms`. */
const DEFAULT_TIMEOUT_MS = '60000';

/**
 * Defines a tool whose action is selected by an option, such as `--list`. An option that the selected action
 * does not declare is rejected.
 */
export function toolWithActions<Flags extends ToolFlags>(
  actions: Readonly<Record<string, ToolAction<Flags>>>,
): Command {
  const entries = Object.entries(actions);
  const optionsOf = ([name, { required = [], optional = [] }]: (typeof entries)[number]): string[] => [
    ...CONNECTION_OPTIONS,
    name,
    ...required,
    ...optional,
  ];
  const allOptions = [...new Set(entries.flatMap(optionsOf))];
  const tool = toolWithOptions(allOptions);
  const isSet = (syntax: string): boolean =>
    tool.getOptionValue(createOption(syntax).attributeName()) !== undefined;
  return tool.action(async (flags: Flags) => {
    const [selected, another] = entries.filter(([name]) => isSet(name));
    if (selected === undefined || another !== undefined)
      throw new UsageError(`specify exactly one of ${Object.keys(actions).join(', ')}`);
    const [name, action] = selected;
    const missing = action.required?.find((syntax) => !isSet(syntax));
    if (missing !== undefined) throw new UsageError(`${name} requires ${createOption(missing).long}`);
    const extra = allOptions.find((syntax) => isSet(syntax) && !optionsOf(selected).includes(syntax));
    if (extra !== undefined)
      throw new UsageError(`${createOption(extra).long} is not supported with ${name}`);
    await action.run(flags, toolConnection(flags));
  });
}

/** Defines a tool without positional arguments. Kafka ignores stray ones, so they cause only a warning. */
export function toolWithOptions(options: readonly string[]): Command {
  return withOptions(new Command(), options)
    .allowExcessArguments()
    .hook('preAction', ({ args }) => {
      for (const arg of args) lineSink('stderr')(`odradek: ignoring argument "${arg}"`);
    });
}

export function withOptions(command: Command, options: readonly string[]): Command {
  for (const syntax of options) command.addOption(createOption(syntax));
  return command;
}

function createOption(syntax: string): Option {
  return syntax.endsWith('...')
    ? new Option(syntax.slice(0, -'...'.length), 'repeatable').argParser(collectValues)
    : new Option(syntax);
}

/**
 * Returns connection settings that wait for the broker, as Kafka's tools do. The address is mandatory, so
 * that these tools, which do not ask for confirmation, never act on the cluster of the current profile.
 * @throws BrokerError
 */
export function toolConnection(flags: ToolFlags): ConnectionFlags {
  const { bootstrapServer = flags.brokerList ?? '', bootstrapController = '', commandConfig } = flags;
  if (/^[\s,]*$/.test(bootstrapServer + bootstrapController))
    throw new UsageError('--bootstrap-server is required');
  const file = commandConfig === undefined ? null : readClientProperties('--command-config', commandConfig);
  return {
    // Java resolves an empty host, as in `:9092`, to the loopback address.
    bootstrapServer: [bootstrapServer.replaceAll(/(?<=^|,)(?=:\d)/g, 'localhost')],
    bootstrapController: [bootstrapController],
    ...(commandConfig === undefined ? {} : { commandConfig }),
    timeout: `${flags.timeout ?? file?.get('default.api.timeout.ms') ?? DEFAULT_TIMEOUT_MS}ms`,
    waitsForBroker: true,
  };
}
