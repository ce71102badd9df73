/** Interprets `-X name=value`, which takes the property names of Kafka's Java client, librdkafka and rpk. */
import type { Command } from 'commander';
import { parseKeyValuePairs, UsageError } from '../command-options.ts';
import { readTextFile } from '../text-file.ts';
import { BOOTSTRAP_SERVERS, type ClientProperties } from './client-properties.ts';

/** Properties that stand for an option of `produce` or `consume`. */
const OPTION_PROPERTIES: ReadonlyMap<string, string> = new Map([
  ['acks', '--acks'],
  ['compression.type', '--compression'],
  ['compression.codec', '--compression'],
  ['linger.ms', '--linger'],
  ['transactional.id', '--transactional-id'],
  ['auto.offset.reset', '--offset'],
  ['client.rack', '--rack'],
  ['group.id', '--group'],
  ['isolation.level', '--isolation'],
  ['session.timeout.ms', '--session-timeout'],
]);

/** The names of librdkafka and rpk, mapped to those that `resolveInlineProperties` handles. */
const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ['brokers', BOOTSTRAP_SERVERS],
  ['metadata.broker.list', BOOTSTRAP_SERVERS],
  ['sasl.mechanisms', 'sasl.mechanism'],
  ['user', 'sasl.username'],
  ['pass', 'sasl.password'],
  ['tls.ca', 'ssl.ca.location'],
  ['tls.cert', 'ssl.certificate.location'],
  ['tls.key', 'ssl.key.location'],
]);

/** For each property that names a PEM file, the store and the property that takes the file's content. */
const PEM_FILES: ReadonlyMap<string, readonly [store: string, property: string]> = new Map([
  ['ssl.ca.location', ['ssl.truststore', 'certificates']],
  ['ssl.certificate.location', ['ssl.keystore', 'certificate.chain']],
  ['ssl.key.location', ['ssl.keystore', 'key']],
]);

const CONNECTION_PROPERTY =
  /^(bootstrap\.servers|security\.protocol|tls\.enabled)$|^(ssl\.|sasl\.|config\.providers)/;

/**
 * Sets the options that `-X` properties stand for, unless they are given explicitly.
 * @throws UsageError for a property that would have no effect on this command
 */
export function applyOptionProperties(command: Command): void {
  const values = (command.getOptionValue('property') ?? []) as readonly string[];
  for (const [name, value] of parseProperties(values)) {
    if (CONNECTION_PROPERTY.test(SYNONYMS.get(name) ?? name)) continue;
    const option = command.options.find(
      ({ long }) => long !== undefined && long === OPTION_PROPERTIES.get(name),
    );
    if (option === undefined)
      throw new UsageError(
        `-X ${name} is not supported by this command; see its --help for the equivalent option`,
      );
    const key = option.attributeName();
    if (command.getOptionValueSource(key) !== 'cli')
      command.setOptionValueWithSource(key, name.endsWith('.ms') ? `${value}ms` : value, 'cli');
  }
}

/**
 * Returns `base` with the connection properties of `-X` applied, under the Java client's names.
 * @throws BrokerError
 */
export function resolveInlineProperties(base: ClientProperties, values: readonly string[]): ClientProperties {
  const entries = parseProperties(values);
  const inline = new Map(entries.map(([name, value]) => [SYNONYMS.get(name) ?? name, value]));
  const properties = new Map([...base, ...inline]);
  for (const [name, [store, property]] of PEM_FILES) {
    const path = inline.get(name);
    if (path === undefined) continue;
    properties.set(`${store}.type`, 'PEM').set(`${store}.${property}`, readTextFile(path, `-X ${name}`));
    for (const replaced of ['location', 'password']) properties.delete(`${store}.${replaced}`);
  }
  const username = inline.get('sasl.username');
  if (username === undefined && inline.has('sasl.password'))
    throw new UsageError('-X has a password but no sasl.username');
  if (username !== undefined) {
    const mechanism = (properties.get('sasl.mechanism') ?? 'SCRAM-SHA-512').toUpperCase();
    properties.set('sasl.mechanism', mechanism);
    properties.set('sasl.jaas.config', jaasConfig(mechanism, username, inline.get('sasl.password')));
  }
  // rpk has no security.protocol; it follows from the other properties.
  const selectsTls = inline.has('tls.enabled') || [...PEM_FILES.keys()].some((name) => inline.has(name));
  if (!inline.has('security.protocol') && (selectsTls || username !== undefined)) {
    const current = base.get('security.protocol')?.toUpperCase() ?? '';
    const prefix = username !== undefined || current.startsWith('SASL') ? 'SASL_' : '';
    const hasTls = selectsTls
      ? inline.get('tls.enabled')?.toLowerCase() !== 'false'
      : current.endsWith('SSL');
    properties.set('security.protocol', `${prefix}${hasTls ? 'SSL' : 'PLAINTEXT'}`);
  }
  // librdkafka's spelling of an empty value.
  if (inline.get('ssl.endpoint.identification.algorithm') === 'none')
    properties.set('ssl.endpoint.identification.algorithm', '');
  return properties;
}

function parseProperties(values: readonly string[]): [name: string, value: string][] {
  // The usual error quotes the argument, which may be a password.
  if (values.some((text) => text.indexOf('=') < 1)) throw new UsageError('invalid -X: expected name=value');
  return Object.entries(parseKeyValuePairs('-X', values));
}

function jaasConfig(mechanism: string, username: string, password: string | undefined): string {
  if (password === undefined) throw new UsageError('-X has a user name but no sasl.password');
  const loginModule = mechanism === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule';
  const quote = (text: string): string => `"${text.replaceAll(/["\\]/g, '\\$&')}"`;
  return `org.apache.kafka.common.security.${loginModule} required username=${quote(username)} password=${quote(password)};`;
}
