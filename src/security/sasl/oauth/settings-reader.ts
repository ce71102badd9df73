import type { BrokerConfigName, BrokerConfigValue } from '../../../config/tables/broker.ts';
import { brokerConfigs } from '../../../config/tables/broker.ts';
import { type ConfigDefinition, defaultOf, parseConfigValue } from '../../../config/definition.ts';
import { configError } from '../../../config/settings.ts';
import type { TlsClient } from '../../../io/tls.ts';
import type { ResourceRequest } from '../../../io/resources.ts';
import { tlsSettings } from '../../tls/tls-settings.ts';

/** Uniform access to the SASL settings, whose names and defaults are the same for nodes and clients. */
export interface SettingsReader {
  /** Returns the effective value. */
  get<K extends BrokerConfigName>(name: K): BrokerConfigValue<K>;
  /** Returns the name under which the setting is defined, for error messages. */
  nameOf(name: BrokerConfigName): string;
  /** Returns the unparsed value of a client config that Kafka does not define for brokers. */
  text(name: string): string | undefined;
}

/** Reads settings from a client's properties. */
export class ClientSettings implements SettingsReader {
  readonly #properties: ReadonlyMap<string, string>;

  constructor(properties: ReadonlyMap<string, string>) {
    this.#properties = properties;
  }

  /** @throws BrokerError `CONFIG_INVALID` */
  get<K extends BrokerConfigName>(name: K): BrokerConfigValue<K> {
    const definition: ConfigDefinition = brokerConfigs[name];
    const text = this.#properties.get(name);
    if (text === undefined) return (defaultOf(definition)?.value ?? null) as BrokerConfigValue<K>;
    const { typed, problem } = parseConfigValue(definition, text);
    if (typed === null) throw configError([`${name} is not valid; ${problem}`]);
    return typed.value as BrokerConfigValue<K>;
  }

  nameOf(name: BrokerConfigName): string {
    return name;
  }

  text(name: string): string | undefined {
    return this.#properties.get(name);
  }
}

const PROTOCOLS = ['file:', 'http:', 'https:'];
const DEFAULT_TIMEOUT_MS = 10_000;
const TLS_DEFAULTS = { 'ssl.enabled.protocols': 'TLSv1.2,TLSv1.3', 'ssl.cipher.suites': '' } as const;

/** The retry backoff settings for each identity provider URL setting. */
const BACKOFF_SETTINGS = {
  'sasl.oauthbearer.jwks.endpoint.url': {
    initial: 'sasl.oauthbearer.jwks.endpoint.retry.backoff.ms',
    max: 'sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms',
  },
  'sasl.oauthbearer.token.endpoint.url': {
    initial: 'sasl.login.retry.backoff.ms',
    max: 'sasl.login.retry.backoff.max.ms',
  },
} as const;

/**
 * Builds the request for an identity provider URL setting, or returns null if the setting is empty.
 * @param options the JAAS login module's options, whose `ssl.*` entries configure TLS.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function providerRequest(
  settings: SettingsReader,
  name: keyof typeof BACKOFF_SETTINGS,
  options: ReadonlyMap<string, string>,
): ResourceRequest | null {
  const url = settings.get(name)?.trim() ?? '';
  if (url === '') return null;
  if (!PROTOCOLS.includes(URL.parse(url)?.protocol ?? ''))
    throw configError([`${settings.nameOf(name)} must be a file, HTTP or HTTPS URL`]);
  return {
    url,
    form: null,
    authorization: null,
    tls: [...options.keys()].some((option) => option.startsWith('ssl.')) ? tlsFromOptions(options) : null,
    connectTimeoutMs: settings.get('sasl.login.connect.timeout.ms') ?? DEFAULT_TIMEOUT_MS,
    readTimeoutMs: settings.get('sasl.login.read.timeout.ms') ?? DEFAULT_TIMEOUT_MS,
    retryBackoffMs: settings.get(BACKOFF_SETTINGS[name].initial),
    maxRetryMs: settings.get(BACKOFF_SETTINGS[name].max),
  };
}

function tlsFromOptions(options: ReadonlyMap<string, string>): TlsClient {
  const text = (name: string) => options.get(name)?.trim() || null;
  const settings = {
    ...tlsSettings({
      text,
      list: (name) => (text(name) ?? TLS_DEFAULTS[name]).split(',').flatMap((part) => part.trim() || []),
    }),
    // As in Kafka, only an explicitly empty algorithm disables hostname verification.
    checksHostName: options.get('ssl.endpoint.identification.algorithm')?.trim() !== '',
  };
  return { side: 'client', settings: () => settings, report: () => undefined };
}
