import type { SecurityPorts } from '../../../io/secrets.ts';
import type { SaslClient } from '../../peer-security.ts';
import { configError } from '../../../config/settings.ts';
import { checkExtensions } from './client-message.ts';
import { OAuthClient } from './oauth-client.ts';
import { ProviderOAuthClient } from './provider-oauth-client.ts';
import type { SettingsReader } from './settings-reader.ts';
import { createTokenSource } from './token-source.ts';
import { unsecuredTokenFactory } from './unsecured-token.ts';

const HANDLER_CLASS_CONFIG = 'sasl.login.callback.handler.class';
const JAVA_PACKAGE = 'org.apache.kafka.common.security.oauthbearer.';
const PROVIDER_HANDLER = `${JAVA_PACKAGE}OAuthBearerLoginCallbackHandler`;
const UNSECURED_HANDLER = `${JAVA_PACKAGE}internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler`;

/**
 * Builds an OAUTHBEARER client factory. Its clients obtain tokens from the token endpoint. They create
 * unsigned tokens instead if no endpoint is set or Kafka's unsecured login handler is configured.
 * @param options the JAAS login module's options.
 * @throws Error if the configuration is invalid. The message contains no secrets.
 */
export function createOAuthClientFactory(
  ports: SecurityPorts,
  settings: SettingsReader,
  options: ReadonlyMap<string, string>,
): () => SaslClient {
  const handler = settings.get(HANDLER_CLASS_CONFIG);
  const handlerName = settings.nameOf(HANDLER_CLASS_CONFIG);
  if (handler !== null && handler !== PROVIDER_HANDLER && handler !== UNSECURED_HANDLER)
    throw configError([
      `${handlerName} names an unsupported class; allowed: ${PROVIDER_HANDLER}, ${UNSECURED_HANDLER}`,
    ]);
  const getToken = handler === UNSECURED_HANDLER ? null : createTokenSource(ports, settings, options);
  if (getToken === null && handler === PROVIDER_HANDLER)
    throw configError([
      `sasl.oauthbearer.token.endpoint.url must be set because ${handlerName} fetches tokens from it`,
    ]);
  const extensions = extensionsOf(options, getToken === null ? 'unsecuredLoginExtension_' : 'extension_');
  if (getToken !== null) return () => new ProviderOAuthClient(getToken, extensions);
  const token = unsecuredTokenFactory(ports.clock, options);
  return () => new OAuthClient(token, extensions);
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
