/** Derives security settings, SCRAM users and client properties from the variables of Bitnami's image. */
import { parseProtocolMap } from '../../endpoints.ts';
import { configError, listOf, type Settings, settingsFrom } from '../../settings.ts';
import { jaasFileOf } from '../jaas-file.ts';
import { quoteJaas } from '../jaas-parser.ts';
import type { ProviderSources } from '../providers.ts';
import { bitnamiStores, bitnamiTls } from './bitnami-tls.ts';
import { readVariable } from './bitnami-variables.ts';
import { isBitnamiStyle } from './image.ts';

const ORIGIN = "Bitnami's variables";
const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'];
const CREDENTIAL_VARIABLE = /^KAFKA_(CLIENT|INTER_BROKER|CONTROLLER)_(USER|PASSWORD)S?(_FILE)?$/;

interface Account {
  readonly name: string;
  /** Bitnami's image has a well-known default, which this one never uses. */
  readonly password: string | undefined;
  readonly passwordVariable: string;
}

/** One mechanism on one listener. */
interface SaslEntry {
  readonly listener: string;
  readonly mechanism: string;
  /** The account with which this node connects to the listener on other nodes. */
  readonly own: Account | undefined;
  readonly accepted: readonly Account[];
}

/**
 * Returns defaults for `userSettings`.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function bitnamiSettings(sources: ProviderSources, userSettings: Settings): Settings {
  const tlsListeners = [...protocolsOf(userSettings)].flatMap(([name, protocol]) =>
    protocol.endsWith('SSL') ? name : [],
  );
  const settings = new Map(settingsFrom(bitnamiTls(sources, userSettings, tlsListeners), ORIGIN));
  const entries = saslEntries(sources, userSettings);
  if (entries.length > 0)
    settings.set('sasl.enabled.mechanisms', { text: MECHANISMS.join(), origin: ORIGIN });
  const problems = new Set<string>();
  for (const { listener, mechanism, own, accepted } of entries) {
    const prefix = `listener.name.${listener.toLowerCase()}`;
    if (controllerListeners(userSettings).includes(listener))
      settings.set(`${prefix}.sasl.enabled.mechanisms`, { text: mechanism, origin: ORIGIN });
    const name = `${prefix}.${mechanism.toLowerCase()}.sasl.jaas.config`;
    if (jaasFileOf(sources) !== null || userSettings.has(name)) continue;
    // The SCRAM users of a node with its own JAAS configuration may be managed without variables.
    const needed = mechanism === 'PLAIN' || !hasOwnJaas(sources, userSettings) ? accepted : [own];
    for (const account of needed)
      if (account !== undefined && account.password === undefined)
        problems.add(
          `${account.passwordVariable} must be set: user "${account.name}" has no default password`,
        );
    settings.set(name, {
      text: jaasEntry(mechanism, own, mechanism === 'PLAIN' ? accepted : []),
      origin: ORIGIN,
    });
  }
  if (problems.size > 0) throw configError([...problems]);
  // A variable with the well-known password is the operator's own choice.
  const chosen = entries
    .flatMap(({ accepted }) => accepted)
    .flatMap(({ name, password }) => (password === 'bitnami' ? name : []));
  if (chosen.length > 0)
    settings.set('odradek.accept.bitnami.password', { text: [...new Set(chosen)].join(), origin: ORIGIN });
  return settings;
}

/** Returns the credentials to format storage with, in the syntax of `--add-scram`. */
export function bitnamiScramUsers(sources: ProviderSources, settings: Settings): string[] {
  const credentials = saslEntries(sources, settings)
    .filter(({ mechanism }) => mechanism !== 'PLAIN')
    .flatMap(({ mechanism, accepted }) =>
      accepted
        .filter(({ password }) => password !== undefined)
        .map(({ name, password }) => `${mechanism}=[name="${name}",password="${password}"]`),
    );
  return [...new Set(credentials)];
}

/** Returns the content of producer.properties and consumer.properties, for the first client user. */
export function bitnamiClientProperties(
  sources: ProviderSources,
  settings: Settings,
): Record<string, string> {
  const listener = readVariable(sources, 'KAFKA_CLIENT_LISTENER_NAME')?.toUpperCase() ?? 'CLIENT';
  const stores = settings.get('ssl.truststore.location')?.origin === ORIGIN ? bitnamiStores(sources) : {};
  const entry = saslEntries(sources, settings).findLast((each) => each.listener === listener);
  if (entry === undefined) return stores;
  const mechanism = readVariable(sources, 'KAFKA_CLIENT_SASL_MECHANISM') ?? entry.mechanism;
  return {
    ...stores,
    'security.protocol': protocolsOf(settings).get(listener) ?? listener,
    'sasl.mechanism': mechanism,
    'sasl.jaas.config': jaasEntry(mechanism, entry.accepted[0], []),
  };
}

function saslEntries(sources: ProviderSources, settings: Settings): SaslEntry[] {
  const enabled = settings.has('sasl.enabled.mechanisms')
    ? listOf(settings, 'sasl.enabled.mechanisms')
    : MECHANISMS;
  const protocols = protocolsOf(settings);
  // PLAIN cannot start without users, so Bitnami's default user needs a password.
  const needsDefaultAccount =
    isBitnamiStyle(sources, settings) &&
    listOf(settings, 'listeners').some((text) => protocols.get(listenerName(text))?.startsWith('SASL_')) &&
    enabled.includes('PLAIN') &&
    !hasOwnJaas(sources, settings) &&
    !isSetByUser(settings, /^listener\.name\..*\.sasl\./);
  const hasCredentials = Object.entries(sources.environment).some(
    ([name, text]) => text && CREDENTIAL_VARIABLE.test(name),
  );
  if (!hasCredentials && !needsDefaultAccount) return [];
  const value = (name: string) => listOf(settings, name)[0]?.toUpperCase();
  const interBroker = value('inter.broker.listener.name') ?? value('security.inter.broker.protocol');
  const entries = [...protocols].flatMap(([listener, protocol]): SaslEntry[] => {
    if (!protocol.startsWith('SASL_')) return [];
    if (controllerListeners(settings).includes(listener)) {
      const own = nodeAccount(sources, 'CONTROLLER', 'controller_user', []);
      return [
        { listener, mechanism: value('sasl.mechanism.controller.protocol') ?? '', own, accepted: [own] },
      ];
    }
    const clients = clientAccounts(sources, needsDefaultAccount);
    return enabled.map((mechanism) => {
      if (listener !== interBroker || mechanism !== value('sasl.mechanism.inter.broker.protocol'))
        return { listener, mechanism, own: undefined, accepted: clients };
      const own = nodeAccount(sources, 'INTER_BROKER', 'user', clients);
      return { listener, mechanism, own, accepted: [...clients, own] };
    });
  });
  return entries.filter(({ mechanism }) => MECHANISMS.includes(mechanism));
}

function hasOwnJaas(sources: ProviderSources, settings: Settings): boolean {
  return jaasFileOf(sources) !== null || isSetByUser(settings, /sasl\.jaas\.config$/);
}

function isSetByUser(settings: Settings, pattern: RegExp): boolean {
  return [...settings].some(([name, { origin }]) => origin !== ORIGIN && pattern.test(name));
}

function clientAccounts(sources: ProviderSources, needsDefaultAccount: boolean): Account[] {
  const list = (name: string) => readVariable(sources, name)?.match(/[^,;\s]+/g) ?? undefined;
  const lists = [list('KAFKA_CLIENT_USERS'), list('KAFKA_CLIENT_PASSWORDS')];
  if (!needsDefaultAccount && lists.every((each) => each === undefined)) return [];
  const [names = ['user'], passwords] = lists;
  if (passwords !== undefined && names.length !== passwords.length)
    throw configError(['KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS must have the same number of entries']);
  return names.map((name, i) => ({
    name,
    password: passwords?.[i],
    passwordVariable: 'KAFKA_CLIENT_PASSWORDS',
  }));
}

function nodeAccount(
  sources: ProviderSources,
  role: string,
  defaultName: string,
  clients: readonly Account[],
): Account {
  const name = readVariable(sources, `KAFKA_${role}_USER`) ?? defaultName;
  const passwordVariable = `KAFKA_${role}_PASSWORD`;
  const password =
    readVariable(sources, passwordVariable) ?? clients.find((client) => client.name === name)?.password;
  return { name, password, passwordVariable };
}

function jaasEntry(mechanism: string, own: Account | undefined, users: readonly Account[]): string {
  const module = mechanism === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule';
  const options = users.flatMap(({ name, password }) =>
    password === undefined ? [] : ` ${quoteJaas(`user_${name}`)}=${quoteJaas(password)}`,
  );
  if (own?.password !== undefined)
    options.unshift(` username=${quoteJaas(own.name)} password=${quoteJaas(own.password)}`);
  return `org.apache.kafka.common.security.${module} required${options.join('')};`;
}

/** Returns the security protocols of the listeners in use. `BrokerConfig` reports malformed values. */
function protocolsOf(settings: Settings): Map<string, string> {
  const map = parseProtocolMap(settings.get('listener.security.protocol.map')?.text ?? '');
  // A dedicated controller has no inter-broker listener, but it bootstraps the brokers' SCRAM users.
  const names = [
    'listeners',
    'advertised.listeners',
    'controller.listener.names',
    'inter.broker.listener.name',
  ]
    .flatMap((name) => listOf(settings, name))
    .map(listenerName);
  return new Map(names.map((name) => [name, (typeof map === 'string' ? undefined : map.get(name)) ?? name]));
}

function listenerName(endpoint: string): string {
  return endpoint.replace(/:.*/, '').toUpperCase();
}

function controllerListeners(settings: Settings): string[] {
  return listOf(settings, 'controller.listener.names').map((name) => name.toUpperCase());
}
