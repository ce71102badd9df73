/** Browser sessions. The credentials stay in this process's memory; the cookie holds only a random token. */
import type { Credentials } from '../api/session-model.ts';
import type { GatewayPorts } from './caller.ts';

export const SESSION_LIFETIME_MS = 12 * 3_600_000;
/** Beyond either limit, a new session replaces the oldest. */
export const MAX_SESSIONS = 10_000;
export const MAX_SESSIONS_PER_USER = 32;

export interface Session {
  readonly user: string;
  readonly credentials: Credentials;
  /** Aborted when the session ends. */
  readonly signal: AbortSignal;
}

export class SessionStore {
  readonly #ports: Pick<GatewayPorts, 'clock' | 'secrets'>;
  /** Keyed by a hash of the token, oldest first. */
  readonly #sessions = new Map<string, Session & { end(): void }>();

  constructor(ports: Pick<GatewayPorts, 'clock' | 'secrets'>) {
    this.#ports = ports;
  }

  /** Returns the new session's token. */
  create(user: string, credentials: Credentials): string {
    const { clock, secrets } = this.#ports;
    const all = [...this.#sessions.values()];
    const own = all.filter((session) => session.user === user);
    if (own.length >= MAX_SESSIONS_PER_USER) own[0]?.end();
    else if (all.length >= MAX_SESSIONS) all[0]?.end();
    const token = secrets.random(32).toString('base64url');
    const key = this.#keyOf(token);
    const controller = new AbortController();
    const end = (): void => {
      clock.cancel(timer);
      this.#sessions.delete(key);
      controller.abort();
    };
    const timer = clock.schedule(clock.monotonicMs() + SESSION_LIFETIME_MS, end);
    this.#sessions.set(key, { user, credentials, signal: controller.signal, end });
    return token;
  }

  get(token: string): Session | undefined {
    return this.#sessions.get(this.#keyOf(token));
  }

  end(token: string): void {
    this.#sessions.get(this.#keyOf(token))?.end();
  }

  close(): void {
    for (const session of this.#sessions.values()) session.end();
  }

  #keyOf(token: string): string {
    return this.#ports.secrets.hash('sha256', Buffer.from(token)).toString('base64');
  }
}
