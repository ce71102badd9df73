import type { Logger } from '../../base/logger.ts';
import { printable } from '../../base/printable.ts';
import { apiByKey } from '../../protocol/api-keys.ts';
import type { Requester } from '../authorizer.ts';
import { operationName, resourceTypeName } from './acl-names.ts';

/** For how long an equal line is held back. */
const REPEAT_INTERVAL_MS = 60_000;
/** Different lines, and clients, that are remembered; past it the oldest is forgotten. */
const MAX_REMEMBERED = 1_024;
/** Of a resource, as far as it is written and remembered: clients may name very long ones. */
const MAX_NAME_LENGTH = 300;
/**
 * Lines about one operation of one principal at one address in that time: a request may name many thousand
 * topics. Each operation counts by itself, so that many of one hide no other.
 */
const MAX_LINES_OF_CLIENT = 500;

/** Where the audit log goes. */
export interface AuditOptions {
  readonly logger: Logger;
  /** Never going back, ms. */
  readonly monotonicMs: () => number;
}

/** A decision that the log tells of. */
export interface AuditedDecision {
  readonly operation: number;
  readonly resourceType: number;
  readonly resourceName: string;
  readonly isAllowed: boolean;
}

/** A line that was written, and how often it would have been written again. */
interface Written {
  readonly atMs: number;
  readonly fields: Readonly<Record<string, string>>;
  heldBack: number;
}

/** What was written about one operation of one client since a time. */
interface ClientLines extends Written {
  count: number;
}

/**
 * Who was refused what, and who changed what: one line for each decision, under the component `authorizer`.
 * Of equal lines one a minute is written; `heldBack` of a later one tells how many others there were. So it
 * is with more than some hundred lines about one operation of one client.
 */
export class AuditLog {
  readonly #logger: Logger;
  readonly #monotonicMs: () => number;
  /** In the order of their times. */
  readonly #written = new Map<string, Written>();
  readonly #clients = new Map<string, ClientLines>();

  constructor({ logger, monotonicMs }: AuditOptions) {
    this.#logger = logger.child({ component: 'authorizer' });
    this.#monotonicMs = monotonicMs;
  }

  /** Tells of a decision. */
  write({ connection, apiKey }: Requester, decision: AuditedDecision): void {
    const nowMs = this.#monotonicMs();
    this.#forget(this.#clients, nowMs);
    const about = {
      result: decision.isAllowed ? 'allowed' : 'denied',
      principal: connection.principal,
      host: connection.peerHost,
      operation: operationName(decision.operation),
      resourceType: resourceTypeName(decision.resourceType),
    };
    const client = this.#clientLines(about, nowMs);
    if (client.count >= MAX_LINES_OF_CLIENT) {
      client.heldBack++;
      return;
    }
    const fields = {
      ...about,
      resource: printable(decision.resourceName, MAX_NAME_LENGTH),
      request: apiKey === undefined ? '' : (apiByKey(apiKey)?.name ?? String(apiKey)),
    };
    this.#forget(this.#written, nowMs);
    const key = JSON.stringify(fields);
    const before = this.#written.get(key);
    if (before !== undefined) {
      before.heldBack++;
      return;
    }
    this.#written.set(key, { atMs: nowMs, fields, heldBack: 0 });
    client.count++;
    this.#logger.info('Access decision', { event: 'acl.decision', ...fields });
  }

  #clientLines(fields: Written['fields'], nowMs: number): ClientLines {
    const key = JSON.stringify(fields);
    let lines = this.#clients.get(key);
    if (lines === undefined) {
      lines = { atMs: nowMs, fields, heldBack: 0, count: 0 };
      this.#clients.set(key, lines);
    }
    return lines;
  }

  /** Forgets what may be written again, and says how often it was held back. */
  #forget(written: Map<string, Written>, nowMs: number): void {
    for (const [key, { atMs, fields, heldBack }] of written) {
      if (nowMs - atMs < REPEAT_INTERVAL_MS && written.size < MAX_REMEMBERED) return;
      written.delete(key);
      if (heldBack === 0) continue;
      if (written === this.#written)
        this.#logger.info('Access decision', { event: 'acl.decision', ...fields, heldBack });
      else
        this.#logger.info('Suppressed access decisions for a client that exceeded the audit log limit', {
          event: 'acl.decisions_suppressed',
          ...fields,
          heldBack,
        });
    }
  }
}
