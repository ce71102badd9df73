import type { WallClock } from '../../../io/clock.ts';
/** Creates unsigned client tokens from Kafka's `unsecuredLogin*` login module options. */

const STRING_CLAIM_PREFIX = 'unsecuredLoginStringClaim_';
const NUMBER_CLAIM_PREFIX = 'unsecuredLoginNumberClaim_';
const LIST_CLAIM_PREFIX = 'unsecuredLoginListClaim_';
const DEFAULT_LIFETIME_SECONDS = 3600;

/**
 * Returns a function that creates a fresh token on each call.
 * @param options the JAAS login module's options.
 * @throws Error naming an option that is missing or invalid.
 */
export function unsecuredTokenFactory(clock: WallClock, options: ReadonlyMap<string, string>): () => string {
  const claims = Object.fromEntries([...options].flatMap(([name, value]) => parseClaim(name, value) ?? []));
  const subjectClaim = options.get('unsecuredLoginPrincipalClaimName')?.trim() || 'sub';
  const subject = claims[subjectClaim];
  if (typeof subject !== 'string' || subject.trim() === '')
    throw new Error(
      `the option ${STRING_CLAIM_PREFIX}${subjectClaim}="..." is required to name the principal`,
    );
  const lifetime = Number(options.get('unsecuredLoginLifetimeSeconds') ?? DEFAULT_LIFETIME_SECONDS);
  if (!Number.isInteger(lifetime) || lifetime <= 0)
    throw new Error('unsecuredLoginLifetimeSeconds must be a positive number of seconds');
  const header = encodePart({ alg: 'none' });
  return () => {
    const now = clock.wallMs() / 1000;
    return `${header}.${encodePart({ ...claims, iat: now, exp: now + lifetime })}.`;
  };
}

function parseClaim(option: string, value: string): [[string, unknown]] | null {
  const prefix = [STRING_CLAIM_PREFIX, NUMBER_CLAIM_PREFIX, LIST_CLAIM_PREFIX].find((candidate) =>
    option.startsWith(candidate),
  );
  const name = option.slice(prefix?.length ?? option.length);
  if (prefix === undefined || name === '') return null;
  if (name === 'iat' || name === 'exp')
    throw new Error(`${option} is not allowed because the claim is set automatically`);
  if (prefix === STRING_CLAIM_PREFIX) return [[name, value]];
  // The first character of a list value is its delimiter.
  if (prefix === LIST_CLAIM_PREFIX)
    return [[name, value.length <= 1 ? [] : value.slice(1).split(value.charAt(0))]];
  if (value.trim() === '' || !Number.isFinite(Number(value))) throw new Error(`${option} must be a number`);
  return [[name, Number(value)]];
}

function encodePart(fields: Readonly<Record<string, unknown>>): string {
  return Buffer.from(JSON.stringify(fields)).toString('base64url');
}
