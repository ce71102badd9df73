import type { BrokerConfig } from '../../config/broker-config.ts';
import type { BrokerConfigName, BrokerConfigValue } from '../../config/broker-configs.ts';
import { type JaasLogin, parseJaasLogin } from '../../config/jaas.ts';
import { clientLoginOf, loginOfMechanism } from '../../config/jaas-file.ts';
import { configError } from '../../config/settings.ts';

/**
 * The settings of one mechanism on one listener. What is set for both goes before what is set for the
 * listener, and that before what is set for the node.
 */
export class MechanismSettings {
  /** The setting with the login. */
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

  /** The value of a config, set or default. */
  get<K extends BrokerConfigName>(name: K): BrokerConfigValue<K> {
    const scope = this.#scopeOf(name);
    return scope === undefined ? this.#config.get(name) : this.#config.getForListener(scope, name);
  }

  /** The name under which a config is set, for messages; that for the node where it is not. */
  nameOf(name: BrokerConfigName): string {
    const scope = this.#scopeOf(name);
    return scope === undefined ? name : `${prefixOf(scope)}${name}`;
  }

  /**
   * The login that the listener authenticates clients with; null without. @throws BrokerError
   * `CONFIG_INVALID`
   */
  jaas(): JaasLogin | null {
    return this.#inline() ?? loginOfMechanism(this.#section(), this.#mechanism);
  }

  /** The login that this node uses as a client; null without. @throws BrokerError `CONFIG_INVALID` */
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

  /** What `read` makes of the login. @throws BrokerError `CONFIG_INVALID` that names the setting */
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
