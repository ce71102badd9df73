import type { BrokerConfig } from '../../config/broker-config.ts';
import type { BrokerConfigName, BrokerConfigValue } from '../../config/broker-configs.ts';
import { type JaasLogin, parseJaasLogin } from '../../config/jaas.ts';
import { clientLoginOf, loginOfMechanism } from '../../config/jaas-file.ts';
import { configError } from '../../config/settings.ts';

/**
 * The settings of one SASL mechanism on one listener. A mechanism-prefixed setting overrides a
 * listener-prefixed one, which overrides the node-wide setting.
 */
export class MechanismSettings {
  /** The fully prefixed name of `sasl.jaas.config`. */
  readonly jaasName: string;
  readonly #config: BrokerConfig;
  readonly #scopes: readonly string[];
  readonly #listenerName: string;
  readonly #mechanism: string;

  constructor(config: BrokerConfig, listenerName: string, mechanism: string) {
    this.#config = config;
    this.#listenerName = listenerName;
    this.#mechanism = mechanism;
    this.#scopes = [`${listenerName}.${mechanism}`, listenerName];
    this.jaasName = `${prefixOf(this.#scopes[0] as string)}sasl.jaas.config`;
  }

  /** Returns a config's effective value. */
  get<K extends BrokerConfigName>(name: K): BrokerConfigValue<K> {
    const scope = this.#scopeOf(name);
    return scope === undefined ? this.#config.get(name) : this.#config.getForListener(scope, name);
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
  jaas(): JaasLogin | null {
    return this.#inline() ?? loginOfMechanism(this.#section(), this.#mechanism);
  }

  /**
   * Returns the JAAS login module that this node uses as a client, or null if there is none.
   * @throws BrokerError `CONFIG_INVALID`
   */
  clientJaas(): JaasLogin | null {
    return this.#inline() ?? clientLoginOf(this.#section(), this.#mechanism);
  }

  #inline(): JaasLogin | null {
    const text = this.#config.settingText(this.jaasName);
    return text === undefined ? null : this.checked(() => parseJaasLogin(text));
  }

  #section(): readonly JaasLogin[] {
    return (
      this.#config.jaasFile?.section(`${this.#listenerName.toLowerCase()}.KafkaServer`, 'KafkaServer') ?? []
    );
  }

  /**
   * Runs `read` and attributes any error to the JAAS setting or file.
   * @throws BrokerError `CONFIG_INVALID`
   */
  checked<Result>(read: () => Result): Result {
    try {
      return read();
    } catch (error) {
      const isInline = this.#config.settingText(this.jaasName) !== undefined;
      const source = isInline ? this.jaasName : (this.#config.jaasFile?.path ?? this.jaasName);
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
