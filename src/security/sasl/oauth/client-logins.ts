import type { SecurityPorts } from '../../../io/secrets.ts';
import type { SaslLogin } from '../../peer-security.ts';
import { configError } from '../../../config/settings.ts';
import { checkExtensions } from './client-message.ts';
import { OAuthLogin } from './oauth-login.ts';
import { ProvidedLogin } from './provided-login.ts';
import type { SettingsReader } from './settings-reader.ts';
import { tokenSource } from './token-source.ts';
import { unsecuredTokens } from './unsecured-token.ts';

const HANDLER = 'sasl.login.callback.handler.class';
const PACKAGE = 'org.apache.kafka.common.security.oauthbearer.';
const PROVIDER_HANDLER = `${PACKAGE}OAuthBearerLoginCallbackHandler`;
const UNSECURED_HANDLER = `${PACKAGE}internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler`;

/**
 * Builds an OAUTHBEARER client factory. It uses tokens from an identity provider if a token endpoint is
 * configured, and unsecured tokens otherwise.
 * @param options the JAAS login module's options.
 * @throws Error if the configuration is invalid. The message contains no secrets.
 */
export function oauthLogins(
  ports: SecurityPorts,
  settings: SettingsReader,
  options: ReadonlyMap<string, string>,
): () => SaslLogin {
  const handler = settings.get(HANDLER);
  const handlerName = settings.nameOf(HANDLER);
  if (handler !== null && handler !== PROVIDER_HANDLER && handler !== UNSECURED_HANDLER)
    throw configError([`${handlerName} names an unsupported class; allowed: ${PROVIDER_HANDLER}`]);
  const getToken = handler === UNSECURED_HANDLER ? null : tokenSource(ports, settings, options);
  if (getToken === null && handler === PROVIDER_HANDLER)
    throw configError([
      `sasl.oauthbearer.token.endpoint.url must be set because ${handlerName} fetches tokens from it`,
    ]);
  const extensions = extensionsOf(options, getToken === null ? 'unsecuredLoginExtension_' : 'extension_');
  if (getToken !== null) return () => new ProvidedLogin(getToken, extensions);
  const token = unsecuredTokens(ports.clock, options);
  return () => new OAuthLogin(token, extensions);
}

function extensionsOf(options: ReadonlyMap<string, string>, prefix: string): ReadonlyMap<string, string> {
  const extensions = new Map(
    [...options]
      .filter(([name]) => name.startsWith(prefix))
      .map(([name, value]) => [name.slice(prefix.length), value]),
  );
  checkExtensions(extensions);
  return extensions;
}
