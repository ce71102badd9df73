import type { BrokerConfig } from '../../config/broker-config.ts';
import type { BrokerConfigName, BrokerConfigValue } from '../../config/tables/broker.ts';
import { type JaasEntry, parseJaasEntry } from '../../config/sources/jaas-parser.ts';
import { clientEntryFor, entryForMechanism } from '../../config/sources/jaas-file.ts';
import { configError } from '../../config/settings.ts';

/**
 * The settings of one SASL mechanism on one listener. A mechanism-prefixed setting overrides a
 * listener-prefixed one, which overrides the node-wide setting.
 */
export class MechanismSettings {
  /** Such as `listener.name.client.plain.`. */
  readonly prefix: string;
  /** The fully prefixed name of `sasl.jaas.config`. */
  readonly jaasConfigName: string;
  readonly #config: BrokerConfig;
  readonly #scopes: readonly string[];
  readonly #listenerName: string;
  readonly #mechanism: string;

  constructor(config: BrokerConfig, listenerName: string, mechanism: string) {
    this.#config = config;
    this.#listenerName = listenerName;
    this.#mechanism = mechanism;
    this.#scopes = [`${listenerName}.${mechanism}`, listenerName];
    this.prefix = prefixOf(`${listenerName}.${mechanism}`);
    this.jaasConfigName = `${this.prefix}sasl.jaas.config`;
  }

  /** Returns a config's effective value. */
  get<K extends BrokerConfigName>(name: K): BrokerConfigValue<K> {
    const scope = this.#scopeOf(name);
    return scope === undefined ? this.#config.get(name) : this.#config.getForListener(scope, name);
  }

  /** Returns the unparsed value of a client config that Kafka does not define for brokers. */
  text(name: string): string | undefined {
    return [...this.#scopes.map(prefixOf), '']
      .map((prefix) => this.#config.settingText(`${prefix}${name}`))
      .find((text) => text !== undefined);
  }

  /** Whether the config is set explicitly, with or without a prefix. */
  isSet(name: BrokerConfigName): boolean {
    return this.#scopeOf(name) !== undefined || this.#config.isSet(name);
  }

  /** Returns the name under which a config is set, for error messages. Falls back to the unprefixed name. */
  nameOf(name: BrokerConfigName): string {
    const scope = this.#scopeOf(name);
    return scope === undefined ? name : `${prefixOf(scope)}${name}`;
  }

  /**
   * Returns the JAAS login module with which the listener authenticates clients, or null if there is none.
   * @throws BrokerError `CONFIG_INVALID`
   */
  serverLoginModule(): JaasEntry | null {
    return this.#inlineLoginModule() ?? entryForMechanism(this.#jaasFileSection(), this.#mechanism);
  }

  /**
   * Returns the JAAS login module that this node uses as a client, or null if there is none.
   * @throws BrokerError `CONFIG_INVALID`
   */
  clientLoginModule(): JaasEntry | null {
    return this.#inlineLoginModule() ?? clientEntryFor(this.#jaasFileSection(), this.#mechanism);
  }

  #inlineLoginModule(): JaasEntry | null {
    const text = this.#config.settingText(this.jaasConfigName);
    return text === undefined ? null : this.withJaasErrorContext(() => parseJaasEntry(text));
  }

  #jaasFileSection(): readonly JaasEntry[] {
    return (
      this.#config.jaasFile?.section(`${this.#listenerName.toLowerCase()}.KafkaServer`, 'KafkaServer') ?? []
    );
  }

  /**
   * Runs `read` and attributes any error to the JAAS setting or file.
   * @throws BrokerError `CONFIG_INVALID`
   */
  withJaasErrorContext<Result>(read: () => Result): Result {
    try {
      return read();
    } catch (error) {
      const isInline = this.#config.settingText(this.jaasConfigName) !== undefined;
      const source = isInline ? this.jaasConfigName : (this.#config.jaasFile?.path ?? this.jaasConfigName);
      throw configError([`${source} is not valid: ${(error as Error).message}`]);
    }
  }

  #scopeOf(name: BrokerConfigName): string | undefined {
    return this.#scopes.find((scope) => this.#config.isSetForListener(scope, name));
  }
}

function prefixOf(scope: string): string {
  return `listener.name.${scope.toLowerCase()}.`;
}
