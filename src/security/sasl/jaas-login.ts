import type { SecurityPorts } from '../../io/secrets.ts';
import type { SaslLogin } from '../peer-security.ts';
import { type JaasLogin, parseJaasLogin } from '../../config/jaas.ts';
import { SCRAM_MECHANISMS } from './scram.ts';
import { oauthLogins } from './oauth/client-logins.ts';
import type { SettingsReader } from './oauth/settings-reader.ts';
import { PlainLogin } from './plain-login.ts';
import { ScramLogin } from './scram-login.ts';

/** Creates the SASL client for one exchange. Never throws. */
export type LoginFactory = () => SaslLogin;

/** The mechanisms that the built-in client supports. */
export const CLIENT_MECHANISMS: readonly string[] = [
  'PLAIN',
  ...SCRAM_MECHANISMS.map(({ name }) => name),
  'OAUTHBEARER',
];

/**
 * Builds a SASL client factory from a mechanism name and a JAAS login module.
 * @param settings the client's other settings.
 * @throws Error if they are invalid. The message contains no secrets.
 */
export function loginFactory(
  ports: SecurityPorts,
  mechanism: string,
  jaas: string | JaasLogin,
  settings: SettingsReader,
): LoginFactory {
  const login = typeof jaas === 'string' ? parseJaasLogin(jaas) : jaas;
  if (!CLIENT_MECHANISMS.includes(mechanism))
    throw new Error(`unsupported SASL mechanism ${mechanism}; allowed: ${CLIENT_MECHANISMS.join(', ')}`);
  if (mechanism === 'OAUTHBEARER') return oauthLogins(ports, settings, login.options);
  const user = required(login, 'username');
  const password = required(login, 'password');
  const scram = SCRAM_MECHANISMS.find(({ name }) => name === mechanism);
  if (scram === undefined) return () => new PlainLogin(user, password);
  const isToken = login.options.get('tokenauth')?.toLowerCase() === 'true';
  return () => new ScramLogin(ports.secrets, scram, { user, password, isToken });
}

function required({ options, module }: JaasLogin, name: string): string {
  const value = options.get(name) ?? '';
  if (value === '') throw new Error(`${module} requires the option ${name}="..."`);
  return value;
}
