import type { SessionInfo } from '../../src/gateway/api/session-model.ts';
import { Store, useStore } from './store.ts';

export interface Session extends SessionInfo {
  /** Set if the gateway ended the session, as opposed to the user signing out. */
  readonly hasExpired?: boolean;
}

/** Null until the first response arrives. No page is shown before that. */
export const sessionStore = new Store<Session | null>(null);

export function useSession(): Session {
  const session = useStore(sessionStore);
  if (session === null) throw new Error('The session has not been loaded');
  return session;
}

export function useReadOnly(): boolean {
  return useSession().readOnly;
}

/** Returns to the sign-in page. The URL stays, so signing in again restores the current page. */
export function expireSession(): void {
  const session = sessionStore.value;
  if (session === null || !session.signedIn || session.signInMethods.length === 0) return;
  sessionStore.set({ ...session, signedIn: false, user: null, hasExpired: true });
}
