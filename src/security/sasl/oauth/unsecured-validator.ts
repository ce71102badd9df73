/**
 * Validates unsigned tokens, which anyone can forge. They are Kafka's default for trying out OAUTHBEARER, and
 * the options match its `OAuthBearerUnsecuredValidatorCallbackHandler`.
 */
import type { WallClock } from '../../../io/clock.ts';
import {
  type TokenValidator,
  type TokenRejection,
  type ValidToken,
  invalidToken,
} from './token-validator.ts';
import { ownField, type JsonFields, parseJwt } from './jwt.ts';

interface UnsecuredRules {
  readonly subjectClaim: string;
  readonly scopeClaim: string;
  readonly requiredScope: readonly string[];
  readonly clockSkewMs: number;
}

/**
 * @param options the JAAS login module's options.
 * @throws Error naming an option with an invalid value.
 */
export function createUnsecuredValidator(
  clock: WallClock,
  options: ReadonlyMap<string, string>,
): TokenValidator {
  const option = (name: string) => options.get(`unsecuredValidator${name}`)?.trim() ?? '';
  const skew = option('AllowableClockSkewMs') || '0';
  if (!/^\d{1,9}$/.test(skew))
    throw new Error('unsecuredValidatorAllowableClockSkewMs must be a number of milliseconds');
  const rules: UnsecuredRules = {
    subjectClaim: option('PrincipalClaimName') || 'sub',
    scopeClaim: option('ScopeClaimName') || 'scope',
    requiredScope: option('RequiredScope')
      .split(/\s+/)
      .filter((scope) => scope !== ''),
    clockSkewMs: Number(skew),
  };
  return (token, done) => done(validate(token, rules, clock.wallMs()));
}

function validate(token: string, rules: UnsecuredRules, nowMs: number): ValidToken | TokenRejection {
  const parts = parseJwt(token);
  if (parts === null) return invalidToken('the token is not a JSON Web Token');
  if (ownField(parts.header, 'alg') !== 'none' || parts.signature !== '')
    return invalidToken(
      'the token is signed, but sasl.oauthbearer.jwks.endpoint.url is not set, so it cannot be verified',
    );
  const subject = ownField(parts.claims, rules.subjectClaim);
  if (typeof subject !== 'string' || subject.trim() === '')
    return invalidToken(`the token's ${rules.subjectClaim} claim is missing or empty`);
  const expires = ownField(parts.claims, 'exp');
  const issued = ownField(parts.claims, 'iat') ?? null;
  if (typeof expires !== 'number') return invalidToken('the token has no expiration time');
  if (issued !== null && typeof issued !== 'number')
    return invalidToken('the token has an invalid issue time');
  if (nowMs - rules.clockSkewMs >= expires * 1000) return invalidToken('the token has expired');
  if (issued !== null && issued * 1000 > nowMs + rules.clockSkewMs)
    return invalidToken('the token was issued in the future');
  if (issued !== null && expires <= issued) return invalidToken('the token expires before it was issued');
  const scopes = scopesOf(parts.claims, rules.scopeClaim);
  const missing = rules.requiredScope.find((scope) => !scopes.includes(scope));
  if (missing === undefined) return { subject, expiresAtMs: Math.round(expires * 1000) };
  return {
    status: 'insufficient_scope',
    // Formatted like a Java list, to match Kafka's response.
    scope: `[${rules.requiredScope.join(', ')}]`,
    detail: `the token lacks the scope ${missing}`,
  };
}

/** As in Kafka, a string claim is a single scope even if it contains spaces. */
function scopesOf(claims: JsonFields, name: string): readonly string[] {
  const value = ownField(claims, name);
  const scopes: readonly unknown[] = Array.isArray(value) ? value : [value];
  return scopes.flatMap((scope) => (typeof scope === 'string' ? scope.trim() : []));
}
