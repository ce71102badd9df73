import type { Settings } from '../settings.ts';

/** The SASL server callback handler with which a listener opts in to unsigned OAuth tokens. */
export const UNSECURED_HANDLER =
  'org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler';

export function unsignedTokenWarnings(settings: Settings): string[] {
  return [...settings]
    .filter(
      ([name, { text }]) =>
        name.endsWith('sasl.server.callback.handler.class') && text.trim() === UNSECURED_HANDLER,
    )
    .map(
      ([name, { origin }]) =>
        `${name} (${origin}) accepts unsigned OAuth tokens, so any client can authenticate as any user`,
    );
}
