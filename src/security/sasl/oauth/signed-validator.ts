import type { JWTPayload, JWTVerifyGetKey, JWTVerifyOptions } from 'jose';
import { printable } from '../../../base/printable.ts';
import type { WallClock } from '../../../io/clock.ts';
import type { KeySet } from './key-set.ts';
import {
  type TokenRejection,
  type TokenValidator,
  type ValidToken,
  invalidToken,
} from './token-validator.ts';
import { ownField, parseJwt } from './jwt.ts';

/** Validation rules from the corresponding `sasl.oauthbearer.*` settings. */
export interface TokenRules {
  /** The token must name one of these audiences. An empty list accepts any. */
  readonly expectedAudience: readonly string[];
  /** Null accepts any issuer. */
  readonly expectedIssuer: string | null;
  readonly clockSkewSeconds: number;
  readonly scopeClaimName: string;
  readonly subClaimName: string;
}

/** Asymmetric algorithms only. With HMAC, anyone could sign a token by using the public key as the secret. */
const ALGORITHMS = 'RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512 EdDSA Ed25519'.split(' ');
const MAX_LOGGED_KEY_ID_LENGTH = 100;

/** Creates a validator for tokens signed by an identity provider. */
export function createSignedValidator(clock: WallClock, keySet: KeySet, rules: TokenRules): TokenValidator {
  return (token, done) => {
    validate(clock, token, keySet, rules).then(done, (error: unknown) => done(toRejection(error)));
  };
}

async function validate(
  clock: WallClock,
  token: string,
  keySet: KeySet,
  rules: TokenRules,
): Promise<ValidToken | TokenRejection> {
  const keys = await keySet.current();
  if (keys === null) return invalidToken(keySet.problem);
  let result = await verify(clock, token, keys, rules);
  if (result === 'unknown key') {
    // The provider may have rotated its keys since the last fetch.
    const refreshedKeys = await keySet.refresh();
    if (refreshedKeys !== null) result = await verify(clock, token, refreshedKeys, rules);
  }
  if (result !== 'unknown key') return result;
  const id = ownField(parseJwt(token)?.header ?? {}, 'kid');
  const key = typeof id === 'string' ? `the key "${printable(id, MAX_LOGGED_KEY_ID_LENGTH)}"` : 'a key';
  const suffix = keySet.problem === '' ? '' : `; ${keySet.problem}`;
  return invalidToken(`the token is signed with ${key} that is not in the JWKS${suffix}`);
}

async function verify(
  clock: WallClock,
  token: string,
  keys: JWTVerifyGetKey,
  rules: TokenRules,
): Promise<ValidToken | TokenRejection | 'unknown key'> {
  const { errors, jwtVerify } = await import('jose');
  const { expectedAudience, expectedIssuer, clockSkewSeconds } = rules;
  const options: JWTVerifyOptions = {
    algorithms: ALGORITHMS,
    clockTolerance: clockSkewSeconds,
    currentDate: new Date(clock.wallMs()),
    requiredClaims: ['exp', 'iat'],
    ...(expectedIssuer !== null && { issuer: expectedIssuer }),
    ...(expectedAudience.length > 0 && { audience: [...expectedAudience] }),
  };
  try {
    return validateClaims((await jwtVerify(token, keys, options)).payload, rules);
  } catch (error) {
    if (error instanceof errors.JWKSNoMatchingKey) return 'unknown key';
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) return toRejection(error);
    // A token need not identify its signing key, so try each candidate.
    for await (const key of error) {
      try {
        return validateClaims((await jwtVerify(token, key, options)).payload, rules);
      } catch (keyError) {
        if (!(keyError instanceof errors.JWSSignatureVerificationFailed)) return toRejection(keyError);
      }
    }
    return 'unknown key';
  }
}

/** Error messages from `jose` are safe to log: they contain only claim names, not token contents. */
function toRejection(error: unknown): TokenRejection {
  return invalidToken(`the token was rejected: ${error instanceof Error ? error.message : String(error)}`);
}

function validateClaims(claims: JWTPayload, rules: TokenRules): ValidToken | TokenRejection {
  const { exp = 0, iat = 0 } = claims;
  if (exp < 0 || iat < 0 || exp < iat)
    return invalidToken('the token has a negative timestamp or expires before it was issued');
  const subject = ownField(claims, rules.subClaimName);
  if (typeof subject !== 'string' || subject.trim() === '')
    return invalidToken(`the token's ${rules.subClaimName} claim is missing or empty`);
  const scope = ownField(claims, rules.scopeClaimName);
  const scopes: readonly unknown[] = Array.isArray(scope) ? scope : typeof scope === 'string' ? [scope] : [];
  const areValidScopes = scopes.every((entry) => typeof entry === 'string' && entry.trim() !== '');
  if (!areValidScopes || new Set(scopes).size < scopes.length)
    return invalidToken(`the token's ${rules.scopeClaimName} claim is not a list of distinct names`);
  return { subject: subject.trim(), expiresAtMs: Math.round(exp * 1000) };
}
