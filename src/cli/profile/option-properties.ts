/** Applies the client properties that stand for command-line options, such as `isolation.level`. */
import type { Command } from 'commander';
import { resolveProperties } from '../../config/sources/providers.ts';
import { providerSources } from '../../io/process/provider-sources.ts';
import { type ConnectionFlags, UsageError } from '../command-options.ts';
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

const START_OPTIONS = ['offset', 'newest', 'since'];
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
    if (value !== '' && appliesFromFile(command, name, value)) setOption(command, name, value);
  }
}

/** A file serves many commands, so its properties yield to the options that they conflict with. */
function appliesFromFile(command: Command, name: string, value: string): boolean {
  const hasAny = (...keys: string[]): boolean =>
    keys.some((key) => command.getOptionValueSource(key) === 'cli');
  if (hasAny('shareGroup')) return false;
  if (name === 'group.id') return !hasAny('partition', ...START_OPTIONS);
  if (name === 'acks') return !hasAny('transactionalId');
  if (name !== 'auto.offset.reset') return true;
  const isPosition = /^(earliest|latest)$/.test(optionValue(name, value));
  return isPosition && hasAny('group') && !hasAny('fromBeginning', ...START_OPTIONS);
}

/** Returns false if the command has no such option. */
function setOption(command: Command, name: string, value: string): boolean {
  const option = command.options.find(
    ({ long }) => long !== undefined && long === OPTION_PROPERTIES.get(name),
  );
  if (option === undefined) return false;
  const key = option.attributeName();
  if (command.getOptionValueSource(key) !== 'cli')
    command.setOptionValueWithSource(key, optionValue(name, value), 'cli');
  return true;
}

function optionValue(name: string, value: string): string {
  if (name === 'auto.offset.reset') return RESET_SYNONYMS.get(value) ?? value;
  return name.endsWith('.ms') ? `${value}ms` : value;
}
