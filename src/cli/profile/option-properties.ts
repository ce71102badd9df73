/** Applies the client properties that stand for command-line options, such as `isolation.level`. */
import type { Command } from 'commander';
import { resolveProperties } from '../../config/sources/providers.ts';
import { lineSink } from '../../io/process/output.ts';
import { providerSources } from '../../io/process/provider-sources.ts';
import { type ConnectionFlags, UsageError } from '../command-options.ts';
import type { ClientProperties } from './client-properties.ts';
import { resolveConnectionProperties } from './connection.ts';
import { isConnectionProperty, parseInlineProperties } from './property-names.ts';

/** Properties that stand for an option of `produce` or `consume`, in the order they are applied. */
const OPTION_PROPERTIES: ReadonlyMap<string, string> = new Map([
  ['acks', '--acks'],
  ['compression.type', '--compression'],
  ['compression.codec', '--compression'],
  ['linger.ms', '--linger'],
  ['transactional.id', '--transactional-id'],
  ['group.id', '--group'],
  ['auto.offset.reset', '--offset'],
  ['client.rack', '--rack'],
  ['isolation.level', '--isolation'],
  ['session.timeout.ms', '--session-timeout'],
]);

const START_OPTIONS = ['offset', 'fromBeginning', 'newest', 'since'];
/** librdkafka ignores the case of these properties' values. */
const CASE_INSENSITIVE = /^(acks|compression\..*|auto\.offset\.reset|isolation\.level)$/;
/** librdkafka's values of `auto.offset.reset`. */
const RESET_SYNONYMS: ReadonlyMap<string, string> = new Map([
  ['smallest', 'earliest'],
  ['beginning', 'earliest'],
  ['largest', 'latest'],
  ['end', 'latest'],
]);

/**
 * Sets the options that are not given explicitly, from `-X` and then from the profile or file.
 * @throws UsageError for a `-X` property that would have no effect on this command
 */
export function applyOptionProperties(command: Command): void {
  const flags = command.opts<ConnectionFlags>();
  for (const [name, value] of parseInlineProperties(flags.property ?? []))
    if (!isConnectionProperty(name) && !setOption(command, name, value))
      throw new UsageError(
        `-X ${name} is not supported by this command; see its --help for the equivalent option`,
      );
  if (command.name() !== 'produce' && command.name() !== 'consume') return;
  const { source } = resolveConnectionProperties(flags);
  const properties = resolveProperties(source?.properties ?? new Map(), providerSources());
  for (const name of OPTION_PROPERTIES.keys()) {
    const value = properties.get(name)?.trim() ?? '';
    if (value !== '' && appliesFromFile(command, name, properties)) setOption(command, name, value);
  }
  const ignore = (name: string, reason: string): void => {
    if (properties.get(name)) lineSink('stderr')(`odradek: ignoring ${name} of ${source?.origin} ${reason}`);
  };
  if (command.name() === 'produce' && !hasOption(command, 'transactionalId'))
    ignore(
      'transactional.id',
      'because it would fence the producer that uses it; use --transactional-id to write in transactions',
    );
  if (command.name() === 'consume' && !hasOption(command, 'group') && !hasOption(command, 'shareGroup'))
    ignore('group.id', 'because that group would miss the printed records; use --group to commit offsets');
}

/**
 * A file serves many commands, so its properties yield to the options that they conflict with. It often
 * belongs to an application, which must not be fenced or lose records to a command that only reads a topic.
 */
function appliesFromFile(command: Command, name: string, file: ClientProperties): boolean {
  const hasAny = (...keys: string[]): boolean => keys.some((key) => hasOption(command, key));
  if (hasAny('shareGroup')) return false;
  const value = optionValue(name, file.get(name)?.trim() ?? '');
  switch (name) {
    case 'group.id':
    case 'transactional.id':
      return false;
    case 'auto.offset.reset':
      // The default is `earliest`. Without --follow, `latest` would never print or commit anything.
      return value === 'latest' && hasAny('follow') && hasAny('group') && !hasAny(...START_OPTIONS);
    case 'acks':
      return !hasAny('transactionalId');
    case 'compression.type':
    case 'compression.codec':
      return value !== 'inherit';
    default:
      return true;
  }
}

function hasOption(command: Command, key: string): boolean {
  return command.getOptionValueSource(key) === 'cli';
}

/** Returns false if the command has no such option. */
function setOption(command: Command, name: string, value: string): boolean {
  const option = command.options.find(
    ({ long }) => long !== undefined && long === OPTION_PROPERTIES.get(name),
  );
  if (option === undefined) return false;
  const key = option.attributeName();
  if (!hasOption(command, key)) command.setOptionValueWithSource(key, optionValue(name, value), 'cli');
  return true;
}

function optionValue(name: string, text: string): string {
  const value = CASE_INSENSITIVE.test(name) ? text.toLowerCase() : text;
  if (name === 'auto.offset.reset') return RESET_SYNONYMS.get(value) ?? value;
  return name.endsWith('.ms') ? `${value}ms` : value;
}
