import type { Logger } from '../../base/logger.ts';
import { printable } from '../../base/printable.ts';
import { apiByKey } from '../../protocol/api-keys.ts';
import type { Requester } from '../authorizer.ts';
import { operationName, resourceTypeName } from './acl-names.ts';

/** How long duplicates of a logged entry are suppressed. */
const REPEAT_INTERVAL_MS = 60_000;
/** Maximum number of distinct entries, and of clients, to track. The oldest is evicted first. */
const MAX_TRACKED_ENTRIES = 1_024;
/** Resource names are truncated to this length, since clients can send very long ones. */
const MAX_NAME_LENGTH = 300;
/**
 * Maximum entries per interval for one combination of principal, host, operation, resource type and result,
 * since a single request can name thousands of topics. The limit is per operation so that a flood of one
 * operation cannot hide another.
 */
const MAX_ENTRIES_PER_CLIENT = 500;

export interface AuditOptions {
  readonly logger: Logger;
  /** A monotonic clock. */
  readonly monotonicMs: () => number;
}

export interface AuditedDecision {
  readonly operation: number;
  readonly resourceType: number;
  readonly resourceName: string;
  readonly isAllowed: boolean;
}

/** A logged entry. `heldBack` counts the entries that were suppressed after it. */
interface LoggedEntry {
  readonly loggedAtMs: number;
  readonly fields: Readonly<Record<string, string>>;
  heldBack: number;
}

/** The entries logged in the current interval for one combination that `MAX_ENTRIES_PER_CLIENT` limits. */
interface ClientEntries extends LoggedEntry {
  count: number;
}

/**
 * Logs denied requests and allowed administrative requests under the `authorizer` component. Identical
 * entries are logged at most once a minute, and each client is limited to `MAX_ENTRIES_PER_CLIENT` per
 * operation. A later entry reports the number of suppressed ones in its `heldBack` field.
 */
export class AuditLog {
  readonly #logger: Logger;
  readonly #monotonicMs: () => number;
  /** Oldest first. */
  readonly #logged = new Map<string, LoggedEntry>();
  readonly #clients = new Map<string, ClientEntries>();

  constructor({ logger, monotonicMs }: AuditOptions) {
    this.#logger = logger.child({ component: 'authorizer' });
    this.#monotonicMs = monotonicMs;
  }

  write({ connection, apiKey }: Requester, decision: AuditedDecision): void {
    const nowMs = this.#monotonicMs();
    this.#evictExpired(this.#clients, nowMs);
    const clientFields = {
      result: decision.isAllowed ? 'allowed' : 'denied',
      principal: connection.principal,
      host: connection.peerHost,
      operation: operationName(decision.operation),
      resourceType: resourceTypeName(decision.resourceType),
    };
    const client = this.#clientEntries(clientFields, nowMs);
    if (client.count >= MAX_ENTRIES_PER_CLIENT) {
      client.heldBack++;
      return;
    }
    const fields = {
      ...clientFields,
      resource: printable(decision.resourceName, MAX_NAME_LENGTH),
      request: apiKey === undefined ? '' : (apiByKey(apiKey)?.name ?? String(apiKey)),
    };
    this.#evictExpired(this.#logged, nowMs);
    const key = JSON.stringify(fields);
    const previous = this.#logged.get(key);
    if (previous !== undefined) {
      previous.heldBack++;
      return;
    }
    this.#logged.set(key, { loggedAtMs: nowMs, fields, heldBack: 0 });
    client.count++;
    this.#logger.info('Authorization decision', { event: 'acl.decision', ...fields });
  }

  #clientEntries(fields: LoggedEntry['fields'], nowMs: number): ClientEntries {
    const key = JSON.stringify(fields);
    let entries = this.#clients.get(key);
    if (entries === undefined) {
      entries = { loggedAtMs: nowMs, fields, heldBack: 0, count: 0 };
      this.#clients.set(key, entries);
    }
    return entries;
  }

  /**
   * Evicts expired entries, and the oldest entry if the map is full. Logs the number of entries that each
   * evicted one suppressed, if any.
   */
  #evictExpired(entries: Map<string, LoggedEntry>, nowMs: number): void {
    for (const [key, { loggedAtMs, fields, heldBack }] of entries) {
      // Entries are ordered oldest first, so the first one that can stay ends the scan.
      if (nowMs - loggedAtMs < REPEAT_INTERVAL_MS && entries.size < MAX_TRACKED_ENTRIES) return;
      entries.delete(key);
      if (heldBack === 0) continue;
      if (entries === this.#logged)
        this.#logger.info('Authorization decision', { event: 'acl.decision', ...fields, heldBack });
      else
        this.#logger.info('Suppressed audit log lines for a client that exceeded the audit log limit', {
          event: 'acl.decisions_suppressed',
          ...fields,
          heldBack,
        });
    }
  }
}
