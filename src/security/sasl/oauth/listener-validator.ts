import { configError } from '../../../config/settings.ts';
import { UNSECURED_HANDLER } from '../../../config/validation/unsigned-tokens.ts';
import type { SecurityPorts } from '../../../io/secrets.ts';
import type { MechanismSettings } from '../mechanism-settings.ts';
import { KeySet, type KeySetHost } from './key-set.ts';
import { providerRequest } from './settings-reader.ts';
import { createSignedValidator } from './signed-validator.ts';
import type { TokenValidator } from './token-validator.ts';
import { createUnsecuredValidator } from './unsecured-validator.ts';

const JWKS_ENDPOINT = 'sasl.oauthbearer.jwks.endpoint.url';
const HANDLER_CLASS_CONFIG = 'sasl.server.callback.handler.class';
const VALIDATOR_CLASS_CONFIG = 'sasl.oauthbearer.jwt.validator.class';
const JAVA_PACKAGE = 'org.apache.kafka.common.security.oauthbearer.';
const SIGNED_HANDLER = `${JAVA_PACKAGE}OAuthBearerValidatorCallbackHandler`;
const SUPPORTED_VALIDATORS = [`${JAVA_PACKAGE}DefaultJwtValidator`, `${JAVA_PACKAGE}BrokerJwtValidator`];
/** How often a key set file is reloaded. */
const FILE_REFRESH_MS = 1000;

/**
 * Creates a listener's token validator. If a JWKS endpoint is configured, the validator verifies signatures
 * against the provider's keys. Unsigned tokens are accepted only if Kafka's unsecured handler is named.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function createListenerValidator(
  ports: SecurityPorts,
  settings: MechanismSettings,
  host: KeySetHost | undefined,
): TokenValidator {
  const handler = settings.get(HANDLER_CLASS_CONFIG);
  const loginModule = settings.serverLoginModule();
  const request = providerRequest(settings, JWKS_ENDPOINT, loginModule?.options ?? new Map());
  if (handler !== null && handler !== SIGNED_HANDLER && handler !== UNSECURED_HANDLER)
    throw configError([
      `${settings.nameOf(HANDLER_CLASS_CONFIG)} names an unsupported class; ` +
        `allowed: ${SIGNED_HANDLER}, ${UNSECURED_HANDLER}`,
    ]);
  if (request === null) {
    if (handler === SIGNED_HANDLER)
      throw configError([
        `${JWKS_ENDPOINT} must be set because ${settings.nameOf(HANDLER_CLASS_CONFIG)} ` +
          `verifies tokens with its keys`,
      ]);
    if (handler !== UNSECURED_HANDLER)
      throw configError([
        `${JWKS_ENDPOINT} must be set to verify OAUTHBEARER tokens. For development, set ` +
          `${settings.prefix}${HANDLER_CLASS_CONFIG}=${UNSECURED_HANDLER} to accept unsigned tokens`,
      ]);
    const options = loginModule?.options ?? new Map<string, string>();
    return settings.withJaasErrorContext(() => createUnsecuredValidator(ports.clock, options));
  }
  if (handler === UNSECURED_HANDLER)
    throw configError([
      `${settings.nameOf(HANDLER_CLASS_CONFIG)} accepts unsigned tokens, ` +
        `but ${JWKS_ENDPOINT} is set; remove one of them`,
    ]);
  if (!SUPPORTED_VALIDATORS.includes(settings.get(VALIDATOR_CLASS_CONFIG)))
    throw configError([
      `${settings.nameOf(VALIDATOR_CLASS_CONFIG)} names an unsupported class; ` +
        `allowed: ${SUPPORTED_VALIDATORS.join(', ')}`,
    ]);
  const isFile = request.url.startsWith('file:');
  const problem = isFile ? ports.resources.fileProblem(request.url) : null;
  if (problem !== null) throw configError([`${settings.nameOf(JWKS_ENDPOINT)} cannot be read: ${problem}`]);
  checkExpectedClaims(settings);
  const refreshMs = isFile ? FILE_REFRESH_MS : settings.get('sasl.oauthbearer.jwks.endpoint.refresh.ms');
  return createSignedValidator(ports.clock, new KeySet(ports, { request, refreshMs, host }), {
    expectedAudience: settings.get('sasl.oauthbearer.expected.audience'),
    expectedIssuer: settings.get('sasl.oauthbearer.expected.issuer') || null,
    clockSkewSeconds: settings.get('sasl.oauthbearer.clock.skew.seconds'),
    scopeClaimName: settings.get('sasl.oauthbearer.scope.claim.name'),
    subClaimName: settings.get('sasl.oauthbearer.sub.claim.name'),
  });
}

/**
 * A provider signs tokens for other tenants and services with the same keys, so the signature is not enough.
 * @throws BrokerError `CONFIG_INVALID`
 */
function checkExpectedClaims(settings: MechanismSettings): void {
  const claims = [
    ['sasl.oauthbearer.expected.audience', 'sasl.oauthbearer.allow.unverified.audience'],
    ['sasl.oauthbearer.expected.issuer', 'sasl.oauthbearer.allow.unverified.issuer'],
  ] as const;
  const problems = claims
    .filter(([, allow]) => !settings.get(allow))
    .filter(([expected]) => (settings.get(expected)?.length ?? 0) === 0)
    .map(([expected, allow]) => `${expected} must be set to verify tokens; to accept any, set ${allow}=true`);
  if (problems.length > 0) throw configError(problems);
}
