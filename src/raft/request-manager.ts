import type { RaftApiKey, Destination } from './raft-api.ts';
import type { RoleState } from './role-states.ts';

/** An in-flight request, with the state needed to interpret its response. */
export interface SentRequest {
  readonly correlationId: number;
  readonly apiKey: RaftApiKey;
  readonly destination: Destination;
  readonly deadlineMs: number;
  /** This and the following fields capture the node's state at the time of sending. */
  readonly epoch: number;
  readonly role: RoleState;
  readonly logEndOffset: number;
  readonly logGeneration: number;
}

/**
 * Tracks outbound requests. Allows one in-flight request per destination and backs off after a failure. A
 * timed-out request may be replaced by a new one, after which its response is ignored.
 */
export class RequestManager {
  readonly #inFlight = new Map<string, SentRequest>();
  readonly #backoffUntilMs = new Map<string, number>();
  /** Addresses whose last request timed out. Unlike the other state, this survives role transitions. */
  readonly #unresponsive = new Set<string>();
  readonly #retryBackoffMs: number;

  constructor(retryBackoffMs: number) {
    this.#retryBackoffMs = retryBackoffMs;
  }

  /** Whether a request may be sent to the destination now. */
  isReady(destination: Destination, nowMs: number): boolean {
    return !this.isBackingOff(destination, nowMs) && !this.#isBusy(destinationKey(destination), nowMs);
  }

  isBackingOff(destination: Destination, nowMs: number): boolean {
    return (this.#backoffUntilMs.get(destinationKey(destination)) ?? -Infinity) > nowMs;
  }

  /** Whether the latest request to the destination has passed its deadline without a response. */
  hasTimedOut(destination: Destination, nowMs: number): boolean {
    const request = this.#inFlight.get(destinationKey(destination));
    return request !== undefined && request.deadlineMs <= nowMs;
  }

  /** Whether a response is expected from any responsive destination. */
  hasAnyInFlight(nowMs: number): boolean {
    return [...this.#inFlight].some(
      ([key, { destination }]) => this.#isBusy(key, nowMs) && !this.isUnresponsive(destination),
    );
  }

  /**
   * Whether the last request to this address timed out. It is still retried, but never blocks other requests.
   */
  isUnresponsive(destination: Destination): boolean {
    return this.#unresponsive.has(addressOf(destination));
  }

  setUnresponsive(destination: Destination, isUnresponsive: boolean): void {
    if (isUnresponsive) this.#unresponsive.add(addressOf(destination));
    else this.#unresponsive.delete(addressOf(destination));
  }

  isInFlight(correlationId: number): boolean {
    return [...this.#inFlight.values()].some((request) => request.correlationId === correlationId);
  }

  onSent(request: SentRequest): void {
    this.#inFlight.set(destinationKey(request.destination), request);
    this.#backoffUntilMs.delete(destinationKey(request.destination));
  }

  /** Removes and returns the in-flight request, or returns null if it was abandoned or never sent. */
  complete(correlationId: number): SentRequest | null {
    for (const [key, request] of this.#inFlight) {
      if (request.correlationId !== correlationId) continue;
      this.#inFlight.delete(key);
      return request;
    }
    return null;
  }

  /** Starts the retry backoff for a destination. */
  backOff(destination: Destination, nowMs: number): void {
    this.#backoffUntilMs.set(destinationKey(destination), nowMs + this.#retryBackoffMs);
  }

  resetDestination(destination: Destination): void {
    this.#inFlight.delete(destinationKey(destination));
    this.#backoffUntilMs.delete(destinationKey(destination));
  }

  /** Abandons all in-flight requests and backoffs. Called on every role transition. */
  resetAll(): void {
    this.#inFlight.clear();
    this.#backoffUntilMs.clear();
  }

  /** Returns the next request timeout or backoff expiry, or Infinity if there is none. */
  nextDeadlineMs(nowMs: number): number {
    let deadlineMs = Infinity;
    for (const request of this.#inFlight.values()) {
      if (request.deadlineMs > nowMs) deadlineMs = Math.min(deadlineMs, request.deadlineMs);
    }
    for (const untilMs of this.#backoffUntilMs.values()) {
      if (untilMs > nowMs) deadlineMs = Math.min(deadlineMs, untilMs);
    }
    return deadlineMs;
  }

  #isBusy(key: string, nowMs: number): boolean {
    const request = this.#inFlight.get(key);
    return request !== undefined && request.deadlineMs > nowMs;
  }
}

function addressOf({ host, port }: Destination): string {
  return `${host}:${port}`;
}

function destinationKey(destination: Destination): string {
  return `${destination.kind}-${destination.id}`;
}
