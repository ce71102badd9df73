import type { SimulationEvent } from '../../core/events.ts';
import type { CommittedValue, GroupRequest, GroupPartition } from '../../groups/group-events.ts';
import { type Checker, Violation } from '../checker.ts';

type ResponseEvent = Extract<SimulationEvent, { kind: 'group-response' }>;

/**
 * An offset commit, or a deletion if `value` is null. It takes effect between `requestSeq` and
 * `completedSeq`.
 */
interface Write {
  readonly value: CommittedValue | null;
  readonly requestSeq: number;
  readonly requestedMs: number;
  completedSeq: number;
  rejected: boolean;
}

const NEVER = Number.POSITIVE_INFINITY;

/**
 * Treats each committed offset as a linearizable register. A fetched value must have been committed, not
 * rejected, and not definitely overwritten before the fetch began. An acknowledged commit is therefore never
 * lost, and reads never go backward. A deletion is modeled as a write of null. A read may also return null
 * once the retention period has passed.
 */
export class CommittedOffsetsChecker implements Checker {
  readonly invariant = 'committed offsets are not lost';
  readonly #writes = new Map<string, Write[]>();
  readonly #retentionMs: number | null;

  /** @param retentionMs age at which an offset may expire, or null if offsets never expire */
  constructor(retentionMs: number | null) {
    this.#retentionMs = retentionMs;
  }

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'group-request') this.#onRequest(event.request);
    if (event.kind === 'group-response') this.#onResponse(event);
  }

  #onRequest({ api, seq, atMs, group, values }: GroupRequest): void {
    const isDeletion = api === 'delete-group' || api === 'delete-offsets' || api === 'delete-topic';
    if (api !== 'commit' && !isDeletion) return;
    for (const [partition, value] of values) {
      const write = {
        value: isDeletion ? null : value,
        requestSeq: seq,
        requestedMs: atMs,
        completedSeq: NEVER,
        rejected: false,
      };
      this.#writesFor(group, partition).push(write);
    }
  }

  #onResponse(event: ResponseEvent): void {
    const { request, seq, outcome, partitions, found } = event;
    // The offsets of a deleted topic may be removed at any later time, or never.
    if (request.api === 'delete-topic') return;
    for (const partition of request.values.keys()) {
      const write = this.#writesFor(request.group, partition).find(
        ({ requestSeq }) => requestSeq === request.seq,
      );
      const partitionOutcome = partitions.get(partition) ?? outcome;
      if (write !== undefined && partitionOutcome === 'accepted')
        write.completedSeq = Math.min(write.completedSeq, seq);
      if (write !== undefined && partitionOutcome === 'rejected') write.rejected = true;
    }
    if (request.api === 'fetch')
      for (const [partition, value] of found) this.#checkRead(event, partition, value);
  }

  #checkRead(
    { request, seq, atMs }: ResponseEvent,
    partition: GroupPartition,
    value: CommittedValue | null,
  ): void {
    const writes = this.#writesFor(request.group, partition);
    // Of the writes that completed before the fetch was sent, find the one that was sent last.
    let latestCompleted: Write | null = null;
    for (const write of writes)
      if (write.completedSeq < request.seq && write.requestSeq > (latestCompleted?.requestSeq ?? -1))
        latestCompleted = write;
    const description = `request #${request.seq} fetched ${value ?? 'nothing'} for ${partition} in group ${request.group}`;
    const candidates = writes.filter((write) => write.value === value && write.requestSeq < seq);
    if (candidates.length === 0)
      throw new Violation(this.invariant, `${description}, but that value was never committed`);
    const notRejected = candidates.filter(({ rejected }) => !rejected);
    // Null is exempt, because it may also result from expiration.
    if (notRejected.length === 0 && value !== null)
      throw new Violation(this.invariant, `${description}, but that commit was rejected`);
    // The read is valid unless every write of this value completed before `latestCompleted` was sent.
    if (notRejected.some(({ completedSeq }) => completedSeq >= (latestCompleted?.requestSeq ?? -1))) {
      // A commit that has been read has taken effect, even if it was never acknowledged. Reading null proves
      // nothing about any particular deletion, because they all write the same value.
      if (value !== null)
        for (const write of notRejected) write.completedSeq = Math.min(write.completedSeq, seq);
      return;
    }
    const expired =
      this.#retentionMs !== null &&
      value === null &&
      atMs - (latestCompleted?.requestedMs ?? 0) >= this.#retentionMs;
    if (expired) return;
    throw new Violation(
      this.invariant,
      `${description}, but ${latestCompleted?.value ?? 'a deletion'} from request ` +
        `#${latestCompleted?.requestSeq} had taken effect by #${latestCompleted?.completedSeq}`,
    );
  }

  #writesFor(group: string, partition: GroupPartition): Write[] {
    const key = `${group} ${partition}`;
    let writes = this.#writes.get(key);
    if (writes === undefined) {
      // Model the initial absence of an offset as a deletion that completed before all requests.
      writes = [{ value: null, requestSeq: -1, requestedMs: 0, completedSeq: -1, rejected: false }];
      this.#writes.set(key, writes);
    }
    return writes;
  }
}
