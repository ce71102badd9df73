import { parseEndpoint, parseProtocolMap } from '../endpoints.ts';
import type { Settings } from '../settings.ts';

const JWKS_URL_CONFIG = 'sasl.oauthbearer.jwks.endpoint.url';

/**
 * Returns a warning for each listener that accepts unsigned OAuth tokens. This is Kafka's default for
 * OAUTHBEARER and is suitable only for testing.
 */
export function unsignedTokenWarnings(settings: Settings): string[] {
  const firstValue = (...names: readonly string[]) =>
    names.map((name) => settings.get(name)?.text.trim()).find((text) => text !== undefined) ?? '';
  const protocols = parseProtocolMap(firstValue('listener.security.protocol.map'));
  return firstValue('listeners')
    .split(',')
    .flatMap((text) => parseEndpoint(text.trim())?.listenerName ?? [])
    .filter((name) => {
      // If the protocol map is malformed, `protocols` is an error message, which is reported elsewhere. For
      // an unmapped listener, the name is the protocol.
      const protocol = (typeof protocols === 'string' ? undefined : protocols.get(name)) ?? name;
      const prefix = `listener.name.${name.toLowerCase()}.`;
      const mechanisms = firstValue(`${prefix}sasl.enabled.mechanisms`, 'sasl.enabled.mechanisms').split(',');
      const listenerJwksConfigs = ['oauthbearer.', ''].map(
        (mechanism) => `${prefix}${mechanism}${JWKS_URL_CONFIG}`,
      );
      return (
        protocol.startsWith('SASL_') &&
        mechanisms.some((mechanism) => mechanism.trim() === 'OAUTHBEARER') &&
        firstValue(...listenerJwksConfigs, JWKS_URL_CONFIG) === ''
      );
    })
    .map(
      (name) =>
        `Listener ${name} accepts unsigned OAuth tokens, so any client can authenticate as any user; ` +
        `set ${JWKS_URL_CONFIG}`,
    );
}
