import type { SecurityPorts } from '../../io/secrets.ts';
import type { SaslClient } from '../peer-security.ts';
import { type JaasEntry, parseJaasEntry } from '../../config/sources/jaas-parser.ts';
import { SCRAM_MECHANISMS } from './scram.ts';
import { gssapiClientFactory } from './kerberos/login-module.ts';
import { createOAuthClientFactory } from './oauth/oauth-client-factory.ts';
import type { SettingsReader } from './oauth/settings-reader.ts';
import { PlainClient } from './plain-client.ts';
import { ScramClient } from './scram-client.ts';

/** Creates the SASL client for one exchange. Never throws. */
export type SaslClientFactory = () => SaslClient;

/** The mechanisms that the built-in client supports. */
export const CLIENT_MECHANISMS: readonly string[] = [
  'PLAIN',
  ...SCRAM_MECHANISMS.map(({ name }) => name),
  'OAUTHBEARER',
  'GSSAPI',
];

/**
 * Builds a SASL client factory from a mechanism name and a JAAS login module.
 * @param settings the client's other settings, which only OAUTHBEARER and GSSAPI use.
 * @throws Error if the mechanism, login module or settings are invalid. The message contains no secrets.
 */
export function createSaslClientFactory(
  ports: SecurityPorts,
  mechanism: string,
  jaas: string | JaasEntry,
  settings: SettingsReader,
): SaslClientFactory {
  const loginModule = typeof jaas === 'string' ? parseJaasEntry(jaas) : jaas;
  if (!CLIENT_MECHANISMS.includes(mechanism))
    throw new Error(`unsupported SASL mechanism ${mechanism}; allowed: ${CLIENT_MECHANISMS.join(', ')}`);
  if (mechanism === 'OAUTHBEARER') return createOAuthClientFactory(ports, settings, loginModule.options);
  if (mechanism === 'GSSAPI') return gssapiClientFactory(ports, settings, loginModule);
  const user = requiredOption(loginModule, 'username');
  const password = requiredOption(loginModule, 'password');
  const scram = SCRAM_MECHANISMS.find(({ name }) => name === mechanism);
  if (scram === undefined) return () => new PlainClient(user, password);
  const isToken = loginModule.options.get('tokenauth')?.toLowerCase() === 'true';
  return () => new ScramClient(ports.secrets, scram, { user, password, isToken });
}

function requiredOption({ options, module }: JaasEntry, name: string): string {
  const value = options.get(name) ?? '';
  if (value === '') throw new Error(`${module} requires the option ${name}="..."`);
  return value;
}
