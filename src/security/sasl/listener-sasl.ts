import type { BrokerConfig } from '../../config/broker-config.ts';
import type { ListenerEndpoint } from '../../config/endpoints.ts';
import type { SecurityPorts } from '../../io/secrets.ts';
import { SCRAM_MECHANISMS } from './scram.ts';
import { configError } from '../../config/settings.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { gssapiServerFactory } from './kerberos/login-module.ts';
import { MechanismSettings } from './mechanism-settings.ts';
import type { KeySetHost } from './oauth/key-set.ts';
import { createListenerValidator } from './oauth/listener-validator.ts';
import { OAuthServer } from './oauth/oauth-server.ts';
import { PlainServer, plainUsers } from './plain-server.ts';
import { CLIENT_MECHANISMS } from './client-factory.ts';
import { createAccountLookup } from './scram-accounts.ts';
import { type AccountLookup, ScramServer } from './scram-server.ts';
import { DelegationTokenKeys } from './delegation-token-keys.ts';
import type { ServerMechanism } from './server-mechanism.ts';
import { ACCEPT_BITNAMI_PASSWORD, refuseWellKnownPassword } from './well-known-password.ts';

/** A SASL mechanism that is enabled on a listener. */
export interface EnabledMechanism {
  /** Creates the server side of one exchange. */
  readonly createServer: () => ServerMechanism;
  /** The maximum session lifetime (`connections.max.reauth.ms`), or 0 for no limit. */
  readonly maxSessionMs: number;
}

/** A listener's SASL configuration. */
export interface ListenerSasl {
  /** Keyed by mechanism name. Never empty. */
  readonly mechanisms: ReadonlyMap<string, EnabledMechanism>;
}

export interface ListenerSaslDependencies {
  readonly ports: SecurityPorts;
  /** The latest metadata, which contains the SCRAM credentials. */
  readonly image: () => MetadataImage;
  /** Omitted if the configuration is only being validated. */
  readonly keySetHost?: KeySetHost;
}

interface MechanismDependencies {
  readonly ports: SecurityPorts;
  readonly accounts: AccountLookup;
  readonly keySetHost: KeySetHost | undefined;
}

const ENABLED_MECHANISMS = 'sasl.enabled.mechanisms';

/**
 * Builds a listener's SASL configuration from `sasl.enabled.mechanisms` and its JAAS login modules. Returns
 * null if the listener does not use SASL.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function createListenerSasl(
  config: BrokerConfig,
  endpoint: ListenerEndpoint,
  { ports, image, keySetHost }: ListenerSaslDependencies,
): ListenerSasl | null {
  const { listenerName, securityProtocol } = endpoint;
  if (!securityProtocol.startsWith('SASL_')) return null;
  const names = config.getForListener(listenerName, ENABLED_MECHANISMS);
  const unsupported = names.filter((name) => !CLIENT_MECHANISMS.includes(name));
  if (unsupported.length > 0 || names.length === 0) {
    const [name = ''] = unsupported;
    const problem = `unsupported mechanism "${name}"; enable one or more of these for listener ${listenerName}: ${CLIENT_MECHANISMS.join(', ')}`;
    const listenerSetting = `listener.name.${listenerName.toLowerCase()}.${ENABLED_MECHANISMS}`;
    throw configError([
      config.isSetForListener(listenerName, ENABLED_MECHANISMS)
        ? `${listenerSetting} = "${names.join()}" is not valid; ${problem}`
        : config.formatProblem(ENABLED_MECHANISMS, problem),
    ]);
  }
  const secretKey = config.get('delegation.token.secret.key');
  const tokenKeys = secretKey === null ? null : new DelegationTokenKeys(ports.secrets, secretKey.reveal());
  const stored = createAccountLookup(ports, image, tokenKeys);
  const accounts = refuseWellKnownPassword(ports.secrets, stored, config.get(ACCEPT_BITNAMI_PASSWORD));
  const dependencies = { ports, accounts, keySetHost };
  return {
    mechanisms: new Map(
      names.map((name) => {
        const settings = new MechanismSettings(config, listenerName, name);
        const maxSessionMs = Math.max(0, settings.get('connections.max.reauth.ms'));
        return [name, { createServer: serverFactory(name, settings, dependencies), maxSessionMs }];
      }),
    ),
  };
}

function serverFactory(
  name: string,
  settings: MechanismSettings,
  { ports, accounts, keySetHost }: MechanismDependencies,
): () => ServerMechanism {
  const scram = SCRAM_MECHANISMS.find((candidate) => candidate.name === name);
  if (scram !== undefined) return () => new ScramServer(ports.secrets, scram, accounts);
  if (name === 'GSSAPI') return gssapiServerFactory(ports, settings);
  if (name === 'OAUTHBEARER') {
    const validateToken = createListenerValidator(ports, settings, keySetHost);
    return () => new OAuthServer(validateToken);
  }
  const loginModule = settings.serverLoginModule();
  if (loginModule === null)
    throw configError([
      `${settings.jaasConfigName} must be set to define the ${name} users as user_NAME="PASSWORD"`,
    ]);
  const users = plainUsers(loginModule.options);
  return () => new PlainServer(ports.secrets, users);
}
