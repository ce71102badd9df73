import type { WallClock } from '../../../io/clock.ts';
/** Creates unsigned client tokens from Kafka's `unsecuredLogin*` login module options. */

const STRING = 'unsecuredLoginStringClaim_';
const NUMBER = 'unsecuredLoginNumberClaim_';
const LIST = 'unsecuredLoginListClaim_';
const DEFAULT_LIFETIME_SECONDS = 3600;

/**
 * Returns a function that creates a fresh token on each call.
 * @param options the JAAS login module's options.
 * @throws Error naming an option that is missing or invalid.
 */
export function unsecuredTokens(clock: WallClock, options: ReadonlyMap<string, string>): () => string {
  const claims = Object.fromEntries([...options].flatMap(([name, value]) => claimOf(name, value) ?? []));
  const subjectClaim = options.get('unsecuredLoginPrincipalClaimName')?.trim() || 'sub';
  const subject = claims[subjectClaim];
  if (typeof subject !== 'string' || subject.trim() === '')
    throw new Error(`the option ${STRING}${subjectClaim}="..." is required to name the principal`);
  const lifetime = Number(options.get('unsecuredLoginLifetimeSeconds') ?? DEFAULT_LIFETIME_SECONDS);
  if (!Number.isInteger(lifetime) || lifetime <= 0)
    throw new Error('unsecuredLoginLifetimeSeconds must be a positive number of seconds');
  const header = encoded({ alg: 'none' });
  return () => {
    const now = clock.wallMs() / 1000;
    return `${header}.${encoded({ ...claims, iat: now, exp: now + lifetime })}.`;
  };
}

function claimOf(option: string, value: string): [[string, unknown]] | null {
  const prefix = [STRING, NUMBER, LIST].find((known) => option.startsWith(known));
  const name = option.slice(prefix?.length ?? option.length);
  if (prefix === undefined || name === '') return null;
  if (name === 'iat' || name === 'exp')
    throw new Error(`${option} is not allowed because the claim is set automatically`);
  if (prefix === STRING) return [[name, value]];
  // The first character of a list value is its delimiter.
  if (prefix === LIST) return [[name, value.length <= 1 ? [] : value.slice(1).split(value.charAt(0))]];
  if (value.trim() === '' || !Number.isFinite(Number(value))) throw new Error(`${option} must be a number`);
  return [[name, Number(value)]];
}

function encoded(fields: Readonly<Record<string, unknown>>): string {
  return Buffer.from(JSON.stringify(fields)).toString('base64url');
}
