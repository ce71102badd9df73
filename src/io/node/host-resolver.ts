import type { LookupAddress } from 'node:dns';
import type { LookupFunction, Socket } from 'node:net';
import { KeyedQueue } from '../keyed-queue.ts';

/** Time for a connection attempt before the host's next address is tried. Covers one lost SYN. */
export const ADDRESS_ATTEMPT_MS = 1500;
/** Maximum number of host names for which failures are tracked. */
const MAX_TRACKED_NAMES = 4096;

/** Receives a host's addresses in the order in which they should be tried. */
export type ResolveCallback = (error: NodeJS.ErrnoException | null, addresses: LookupAddress[]) => void;

/** Looks up a host name with the system resolver. */
export type Lookup = (host: string, done: ResolveCallback) => void;

/** Options of `net.connect` and `tls.connect` that try each address of a host in turn. */
export interface LookupOptions {
  readonly lookup: LookupFunction;
  readonly autoSelectFamily: true;
  readonly autoSelectFamilyAttemptTimeout: number;
}

/** Always calls `done` asynchronously, even for a host that Node rejects, such as an empty one. */
export function systemLookup(host: string, done: ResolveCallback): void {
  try {
    process.getBuiltinModule('node:dns').lookup(host, { all: true }, done);
  } catch (cause) {
    setImmediate(done, Object.assign(new Error('invalid host name', { cause }), { code: 'ENOTFOUND' }), []);
  }
}

/**
 * Resolves peer host names. A lookup cannot be canceled and blocks one of the two threads that libuv allows
 * for DNS, so each name has at most one lookup in flight, and names whose last lookup failed share one
 * thread.
 */
export class HostResolver {
  /**
   * Options that make Node's own sockets use this resolver. Pass the socket to `watch` to record failed
   * addresses.
   */
  readonly socketOptions: LookupOptions = {
    lookup: (host, _options, done) => this.resolve(host, done),
    autoSelectFamily: true,
    autoSelectFamilyAttemptTimeout: ADDRESS_ATTEMPT_MS,
  };
  readonly #lookup: Lookup;
  readonly #waiting = new Map<string, ResolveCallback[]>();
  readonly #failedNames = new Set<string>();
  readonly #retries = new KeyedQueue();
  /** Per host name, the addresses that failed to connect, most recent last. */
  readonly #unreachable = new Map<string, string[]>();

  constructor(lookup: Lookup = systemLookup) {
    this.#lookup = lookup;
  }

  /**
   * Resolves a host, sharing a lookup that is already in flight. Calls `done` in a later event loop
   * iteration, with previously unreachable addresses last.
   */
  resolve(host: string, done: ResolveCallback): void {
    const waiting = this.#waiting.get(host);
    if (waiting !== undefined) return void waiting.push(done);
    this.#waiting.set(host, [done]);
    // Retries share one queue key, so they run one at a time.
    if (this.#failedNames.has(host))
      return this.#retries.run('', (onFinished) => this.#start(host, onFinished));
    return this.#start(host, () => {});
  }

  /**
   * Records a failed or abandoned connection attempt, so that later attempts try the other addresses first.
   */
  demote(host: string, address: string): void {
    const others = this.#unreachable.get(host)?.filter((other) => other !== address) ?? [];
    if (this.#unreachable.size >= MAX_TRACKED_NAMES) this.#unreachable.clear();
    this.#unreachable.set(host, [...others, address]);
  }

  /** Demotes the addresses that a connecting socket tries without success. */
  watch(host: string, socket: Socket): void {
    // The address being tried; equal to `host` while there is none to demote.
    let attempted = host;
    const endAttempt = (next: string): void => {
      if (attempted !== host) this.demote(host, attempted);
      attempted = next;
    };
    socket.on('connectionAttempt', endAttempt);
    socket.once('connect', () => (attempted = host));
    socket.once('close', () => endAttempt(host));
  }

  #start(host: string, onFinished: () => void): void {
    this.#lookup(host, (error, resolved) => {
      if (this.#failedNames.size >= MAX_TRACKED_NAMES) this.#failedNames.clear();
      if (error === null) this.#failedNames.delete(host);
      else this.#failedNames.add(host);
      const waiting = this.#waiting.get(host) ?? [];
      this.#waiting.delete(host);
      onFinished();
      const addresses = error === null ? this.#sortByReachability(host, resolved) : [];
      for (const done of waiting) done(error, [...addresses]);
    });
  }

  #sortByReachability(host: string, resolved: readonly LookupAddress[]): LookupAddress[] {
    const isCurrent = (candidate: string): boolean => resolved.some(({ address }) => address === candidate);
    const unreachable = this.#unreachable.get(host)?.filter(isCurrent);
    if (unreachable === undefined) return [...resolved];
    this.#unreachable.set(host, unreachable);
    // Addresses that never failed have index -1 and sort first.
    return resolved.toSorted((a, b) => unreachable.indexOf(a.address) - unreachable.indexOf(b.address));
  }
}
