/**
 * Follows a topic with short requests, each resuming from the previous cursor. A browser shares six HTTP/1.1
 * connections per host among all its windows, so six tails that each held one would block the console.
 */
import type { Omission, TailEvent, TopicRecord } from '../../../src/gateway/api/records/model.ts';
import type { QueryParams } from '../../shell/paths.ts';
import { ApiError, asApiError } from '../../ui/data/api.ts';
import { streamEvents } from '../../ui/data/stream.ts';
import { addOmissions } from './omissions.ts';
import { recordId } from './view-state.ts';

export const MAX_TAIL_RECORDS = 1_000;
const POLL_INTERVAL_MS = 500;
const POLL_TIMEOUT_MS = 60_000;

export class TailFeed {
  /** Newest first. */
  records: readonly TopicRecord[] = [];
  receivedCount = 0;
  /** Null until the tail has its starting offsets. */
  status: Extract<TailEvent, { type: 'status' }> | null = null;
  omitted: readonly Omission[] = [];
  error: ApiError | null = null;
  isConnected = false;
  #cursor: string | undefined;
  #controller = new AbortController();
  /** The timeout of the current poll, or the delay before the next one. */
  #timer: ReturnType<typeof setTimeout> | undefined;
  readonly #path: string;
  readonly #params: QueryParams;
  readonly #onChange: () => void;

  constructor(path: string, params: QueryParams, onChange: () => void) {
    this.#path = path;
    this.#params = params;
    this.#onChange = onChange;
  }

  start(): void {
    this.stop();
    this.#controller = new AbortController();
    this.error = null;
    this.isConnected = false;
    this.#onChange();
    void this.#poll(this.#controller.signal);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#controller.abort();
  }

  async #poll(signal: AbortSignal): Promise<void> {
    this.#schedule(POLL_TIMEOUT_MS, () =>
      this.#fail(new ApiError(0, 'TAIL_SILENT', 'The server stopped responding.')),
    );
    try {
      await this.#read(signal);
      signal.throwIfAborted();
      const { status } = this;
      const isCatchingUp = status !== null && status.lag !== '0' && status.scannedRecords > 0;
      this.#schedule(isCatchingUp ? 0 : POLL_INTERVAL_MS, () => void this.#poll(signal));
    } catch (error) {
      if (!signal.aborted) this.#fail(asApiError(error));
    }
  }

  async #read(signal: AbortSignal): Promise<void> {
    const body = { ...this.#params, follow: false, cursor: this.#cursor };
    const omittedBefore = this.omitted;
    for await (const { id, data } of streamEvents(this.#path, { body, signal })) {
      const event = JSON.parse(data) as TailEvent;
      this.#cursor = id ?? this.#cursor;
      if (event.type === 'end') throw new ApiError(0, event.error.code, event.error.message);
      if (event.type === 'records') {
        // After a truncation, new records reuse the offsets of listed ones.
        const ids = new Set(event.records.map(recordId));
        const kept = this.records.filter((record) => !ids.has(recordId(record)));
        this.records = [...event.records.reverse(), ...kept].slice(0, MAX_TAIL_RECORDS);
        this.receivedCount += event.records.length;
      } else {
        this.status = event;
        this.omitted = addOmissions(omittedBefore, event.omitted);
      }
      this.isConnected = true;
    }
    this.#onChange();
  }

  #schedule(delayMs: number, action: () => void): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(action, delayMs);
  }

  #fail(error: ApiError): void {
    this.stop();
    this.error = error;
    this.#onChange();
  }
}
