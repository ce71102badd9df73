import type { Secrets } from '../../io/secrets.ts';
import { authenticatedAs, rejected, type ServerMechanism, type ServerStep } from './server-mechanism.ts';

/** Passwords by username. */
export type PlainUsers = ReadonlyMap<string, string>;

const USER_OPTION_PREFIX = 'user_';
const EMPTY_TOKEN = Buffer.alloc(0);

/** Extracts the users from `PlainLoginModule` options of the form `user_anna="password"`. */
export function plainUsers(options: ReadonlyMap<string, string>): PlainUsers {
  return new Map(
    [...options]
      .filter(([name]) => name.startsWith(USER_OPTION_PREFIX))
      .map(([name, password]) => [name.slice(USER_OPTION_PREFIX.length), password]),
  );
}

/** The server side of PLAIN (RFC 4616). The client sends `[authorization ID] NUL username NUL password`. */
export class PlainServer implements ServerMechanism {
  readonly #secrets: Secrets;
  readonly #users: PlainUsers;

  constructor(secrets: Secrets, users: PlainUsers) {
    this.#secrets = secrets;
    this.#users = users;
  }

  /** The error messages match Kafka's. */
  step(token: Buffer, done: (step: ServerStep) => void): void {
    done(this.#authenticate(token.toString().split('\0')));
  }

  #authenticate(parts: readonly string[]): ServerStep {
    const [authorizationId = '', user = '', password = ''] = parts;
    // Kafka stops splitting at four tokens, so its message never reports more.
    if (parts.length !== 3)
      return rejected(`Invalid SASL/PLAIN response: expected 3 tokens, got ${Math.min(parts.length, 4)}`);
    if (user === '') return rejected('Authentication failed: username not specified');
    if (password === '') return rejected('Authentication failed: password not specified');
    const expected = this.#users.get(user);
    // Compare even for an unknown user, so that timing does not reveal which users exist.
    const passwordMatches = constantTimeEquals(this.#secrets, password, expected ?? '');
    if (!passwordMatches || expected === undefined)
      return rejected('Authentication failed: Invalid username or password');
    if (authorizationId !== '' && authorizationId !== user)
      return rejected(
        'Authentication failed: Client requested an authorization id that is different from username',
      );
    return authenticatedAs(user, EMPTY_TOKEN);
  }
}

/** Compares HMACs so that timing reveals neither the length nor a prefix of the correct password. */
function constantTimeEquals(secrets: Secrets, a: string, b: string): boolean {
  const key = secrets.random(32);
  return secrets.areEqual(
    secrets.hmac('sha256', key, Buffer.from(a)),
    secrets.hmac('sha256', key, Buffer.from(b)),
  );
}
