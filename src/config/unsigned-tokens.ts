import { parseEndpoint, parseProtocolMap } from './listeners.ts';
import type { Settings } from './settings.ts';

const KEY_SET = 'sasl.oauthbearer.jwks.endpoint.url';

/**
 * Returns a warning for each listener that accepts unsigned OAuth tokens. This is Kafka's default for
 * OAUTHBEARER and is suitable only for testing.
 */
export function warnOfUnsignedTokens(settings: Settings): string[] {
  const textOf = (...names: readonly string[]) =>
    names.map((name) => settings.get(name)?.text.trim()).find((text) => text !== undefined) ?? '';
  const protocols = parseProtocolMap(textOf('listener.security.protocol.map'));
  return textOf('listeners')
    .split(',')
    .flatMap((text) => parseEndpoint(text.trim())?.listenerName ?? [])
    .filter((name) => {
      const protocol = (typeof protocols === 'string' ? undefined : protocols.get(name)) ?? name;
      const prefix = `listener.name.${name.toLowerCase()}.`;
      const mechanisms = textOf(`${prefix}sasl.enabled.mechanisms`, 'sasl.enabled.mechanisms').split(',');
      const keySets = ['oauthbearer.', ''].map((mechanism) => `${prefix}${mechanism}${KEY_SET}`);
      return (
        protocol.startsWith('SASL_') &&
        mechanisms.some((mechanism) => mechanism.trim() === 'OAUTHBEARER') &&
        textOf(...keySets, KEY_SET) === ''
      );
    })
    .map(
      (name) =>
        `Listener ${name} accepts unsigned OAuth tokens, so any client can authenticate as any user; ` +
        `set ${KEY_SET}`,
    );
}
