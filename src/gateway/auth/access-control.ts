/** Identifies the caller of an HTTP request from its Authorization header or session cookie. */
import type { Logger } from '../../base/logger.ts';
import { Credentials, type SessionInfo } from '../api/session-model.ts';
import { ApiError } from '../http/api-error.ts';
import { type Authenticator, unauthenticated } from './authenticator.ts';
import type { GatewayPorts } from './caller.ts';
import { type CallerLease, CallerPool } from './caller-pool.ts';
import { SessionStore } from './sessions.ts';

export interface Identity extends CallerLease {
  /** Null on a cluster without authentication. */
  readonly credentials: Credentials | null;
  /** Aborted when the identity may no longer be used. */
  readonly signals: readonly AbortSignal[];
}

export class AccessControl {
  readonly #authenticator: Authenticator;
  readonly #callers: CallerPool;
  readonly #sessions: SessionStore;
  readonly #logger: Logger;

  constructor(authenticator: Authenticator, ports: GatewayPorts, logger: Logger) {
    this.#authenticator = authenticator;
    this.#callers = new CallerPool(authenticator, ports);
    this.#sessions = new SessionStore(ports);
    this.#logger = logger;
  }

  get signInMethods(): SessionInfo['signInMethods'] {
    return this.#authenticator.methods;
  }

  /**
   * The result must be released when the response ends.
   * @throws ApiError 401 or 429, or ClientError
   */
  async identify(authorization: string | null, sessionToken?: string): Promise<Identity> {
    const { anonymous } = this.#authenticator;
    if (anonymous !== null)
      return { caller: anonymous, credentials: null, signals: [anonymous.signal], release: () => undefined };
    // The session comes first, because a proxy in front of the console may use the header itself.
    const session = sessionToken === undefined ? undefined : this.#sessions.get(sessionToken);
    const credentials = session?.credentials ?? parseAuthorization(authorization);
    try {
      const lease = await this.#acquire(credentials, false);
      const signals = [lease.caller.signal, ...(session === undefined ? [] : [session.signal])];
      return { ...lease, credentials, signals };
    } catch (error) {
      if (sessionToken !== undefined && isUnauthenticated(error)) this.#sessions.end(sessionToken);
      throw error;
    }
  }

  /** @throws ApiError 401 or 429, or ClientError */
  async signIn(credentials: Credentials): Promise<{ readonly token: string; readonly user: string }> {
    const lease = await this.#acquire(credentials, true);
    lease.release();
    const user = lease.caller.name ?? '';
    this.#logger.info('User signed in to the console', { event: 'gateway.signed_in', user });
    return { token: this.#sessions.create(user, credentials), user };
  }

  signOut(sessionToken: string): void {
    const session = this.#sessions.get(sessionToken);
    if (session !== undefined) this.#callers.endKeepAlive(session.credentials);
    this.#sessions.end(sessionToken);
  }

  close(): void {
    this.#sessions.close();
    this.#callers.close();
    this.#authenticator.anonymous?.close();
  }

  async #acquire(credentials: Credentials, mustVerify: boolean): Promise<CallerLease> {
    try {
      return await this.#callers.acquire(credentials, mustVerify);
    } catch (error) {
      if (isUnauthenticated(error))
        this.#logger.info('HTTP authentication failed', {
          event: 'gateway.authentication_failed',
          method: credentials.method,
          user: credentials.method === 'password' ? credentials.username : undefined,
        });
      throw error;
    }
  }
}

export function isUnauthenticated(error: unknown): boolean {
  return error instanceof ApiError && error.status === 401;
}

function parseAuthorization(header: string | null): Credentials {
  if (header === null) throw unauthenticated('Authentication is required; use your Kafka credentials');
  const [, scheme = '', value = ''] = /^(basic|bearer) +(\S+)$/i.exec(header) ?? [];
  const [, username, password] = /^([^:]*):(.*)$/s.exec(Buffer.from(value, 'base64').toString()) ?? [];
  const { data } = Credentials.safeParse(
    scheme.toLowerCase() === 'bearer'
      ? { method: 'token', token: value }
      : { method: 'password', username, password },
  );
  if (data === undefined)
    throw unauthenticated('The Authorization header must use the Basic or Bearer scheme');
  return data;
}

/** The inverse of `parseAuthorization`. A certificate cannot be sent in a header. */
export function formatAuthorization(credentials: Credentials | null): string | undefined {
  if (credentials?.method === 'token') return `Bearer ${credentials.token}`;
  if (credentials?.method !== 'password') return undefined;
  return basicAuthorization(`${credentials.username}:${credentials.password}`);
}

function basicAuthorization(userInfo: string): string {
  return `Basic ${Buffer.from(userInfo).toString('base64')}`;
}
