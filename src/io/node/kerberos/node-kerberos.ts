/** Implements the Kerberos port with the system's MIT library. */
import { accessSync, constants, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { type Kerberos, type KerberosContext, KerberosError, type Keytab } from '../../kerberos.ts';
import type { KerberosResult } from '../addon/binding.ts';
import { CallQueue } from './call-queue.ts';
import { KeytabLogin } from './keytab-login.ts';
import { callLibrary, callLibrarySync, checkReplayCache, loadLibrary } from './library.ts';
import { ServiceTickets } from './service-tickets.ts';

/** Otherwise an overloaded listener would verify only the tickets of clients that have already timed out. */
const MAX_ACCEPT_WAIT_MS = 5000;

/** Process-wide, like the library's in-memory caches. Only a key that exists in a keytab gets a login. */
const logins = new Map<string, KeytabLogin>();
const serviceTickets = new ServiceTickets();

export const nodeKerberos: Kerberos = {
  acceptor({ principal, path }) {
    const keytab = checkKeytab({ principal, path });
    checkReplayCache();
    const action = `accept the ticket as ${principal} with keytab ${keytab || '(default)'}`;
    const accepts = new CallQueue(MAX_ACCEPT_WAIT_MS);
    // Exchanges with a verified ticket do not wait behind new ones.
    const messages = new CallQueue();
    return async (input) => {
      const result = await accepts.run(
        () => callLibrary(action, { operation: 'accept', principal, keytab, input }),
        input.length,
      );
      const { client, defaultRealm } = result;
      return { ...contextOf(result, messages), client: client.toString(), defaultRealm };
    };
  },

  keytabInitiator({ principal, path }, renewal) {
    const created = new KeytabLogin(principal, checkKeytab({ principal, path }));
    const { cache } = created;
    const login = logins.get(cache) ?? created;
    logins.set(cache, login);
    const messages = new CallQueue();
    return async (service, host) => {
      await login.ensureTicket(renewal);
      try {
        // The cache has the KDC's spelling of the principal, which may differ from the configured one.
        const result = await serviceTickets.initiate({ principal: '', cache, service, host });
        return { ...contextOf(result, messages), discardTicket: () => login.discardServiceTickets(renewal) };
      } catch (error) {
        login.renewEarly();
        throw error;
      }
    };
  },

  cacheInitiator({ principal, path }) {
    loadLibrary();
    const client = { principal: principal ?? '', cache: fileName('ticket cache', path) };
    const messages = new CallQueue();
    return async (service, host) => {
      try {
        return contextOf(await serviceTickets.initiate({ ...client, service, host }), messages);
      } catch (error) {
        if (!(error instanceof KerberosError) || error.code !== 'other') throw error;
        throw new KerberosError('other', `${error.message}; run kinit, or configure a keytab`);
      }
    };
  },
};

function contextOf({ context, output }: KerberosResult, queue: CallQueue): KerberosContext {
  const apply = async (operation: 'wrap' | 'unwrap', input: Buffer): Promise<Buffer> => {
    const call = (): Promise<KerberosResult> =>
      callLibrary(`${operation} the GSSAPI message`, { operation, context, input });
    return (await queue.run(call, context.length + input.length)).output;
  };
  return { token: output, wrap: (input) => apply('wrap', input), unwrap: (input) => apply('unwrap', input) };
}

/** Returns the library's name for the keytab. */
function checkKeytab({ principal, path }: Keytab): string {
  const keytab = fileName('keytab', path);
  callLibrarySync(`use keytab ${keytab || '(default)'}`, { operation: 'find-key', principal, keytab });
  return keytab;
}

/** The explicit type keeps a setting from selecting a store that writes files, and a pipe would block. */
function fileName(description: string, path: string | null): string {
  if (path === null) return '';
  let problem = 'not a regular file';
  try {
    accessSync(path, constants.R_OK);
    if (statSync(path).isFile()) return `FILE:${resolve(path)}`;
  } catch (error) {
    problem = (error as Error).message.replace(/, access .*/s, '');
  }
  throw new KerberosError('other', `cannot read ${description} ${path}: ${problem}`);
}
