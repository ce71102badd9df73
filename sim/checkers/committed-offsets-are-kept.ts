import type { SimulationEvent } from '../events.ts';
import type { CommittedValue, GroupAsk, GroupPartition } from '../groups/group-events.ts';
import { type Checker, Violation } from './checker.ts';

type Told = Extract<SimulationEvent, { kind: 'group-told' }>;

/**
 * An offset commit, or a deletion if `value` is null. It takes effect between `requestSeq` and
 * `completedSeq`.
 */
interface Write {
  readonly value: CommittedValue | null;
  readonly asked: number;
  readonly askedMs: number;
  done: number;
  refused: boolean;
}

const NEVER = Number.POSITIVE_INFINITY;

/**
 * Treats each committed offset as a linearizable register. A fetched value must have been committed, not
 * rejected, and not definitely overwritten before the fetch began. An acknowledged commit is therefore never
 * lost, and reads never go backward. A deletion writes null, and so may retention once the value is old
 * enough.
 */
export class CommittedOffsetsAreKept implements Checker {
  readonly invariant = 'committed offsets are not lost';
  readonly #writes = new Map<string, Write[]>();
  readonly #retentionMs: number | null;

  /** @param retentionMs age at which an offset may expire, or null if offsets never expire */
  constructor(retentionMs: number | null) {
    this.#retentionMs = retentionMs;
  }

  on(event: SimulationEvent): void {
    if (event.kind === 'group-asked') this.#asked(event.ask);
    if (event.kind === 'group-told') this.#told(event);
  }

  #asked({ api, seq, atMs, group, values }: GroupAsk): void {
    const isDeletion = api === 'delete-group' || api === 'delete-offsets' || api === 'delete-topic';
    if (api !== 'commit' && !isDeletion) return;
    for (const [partition, value] of values) {
      const write = {
        value: isDeletion ? null : value,
        asked: seq,
        askedMs: atMs,
        done: NEVER,
        refused: false,
      };
      this.#of(group, partition).push(write);
    }
  }

  #told(event: Told): void {
    const { ask, seq, outcome, partitions, found } = event;
    // The offsets of a deleted topic may be removed at any later time, or never.
    if (ask.api === 'delete-topic') return;
    for (const partition of ask.values.keys()) {
      const write = this.#of(ask.group, partition).find(({ asked }) => asked === ask.seq);
      const became = partitions.get(partition) ?? outcome;
      if (write !== undefined && became === 'accepted') write.done = Math.min(write.done, seq);
      if (write !== undefined && became === 'refused') write.refused = true;
    }
    if (ask.api === 'fetch') for (const [partition, value] of found) this.#read(event, partition, value);
  }

  #read({ ask, seq, atMs }: Told, partition: GroupPartition, value: CommittedValue | null): void {
    const writes = this.#of(ask.group, partition);
    let overwritten: Write | null = null;
    for (const write of writes)
      if (write.done < ask.seq && write.asked > (overwritten?.asked ?? -1)) overwritten = write;
    const where = `request #${ask.seq} fetched ${value ?? 'nothing'} for ${partition} in group ${ask.group}`;
    const candidates = writes.filter((write) => write.value === value && write.asked < seq);
    if (candidates.length === 0)
      throw new Violation(this.invariant, `${where}, but that value was never committed`);
    const written = candidates.filter(({ refused }) => !refused);
    if (written.length === 0 && value !== null)
      throw new Violation(this.invariant, `${where}, but that commit was rejected`);
    if (written.some(({ done }) => done >= (overwritten?.asked ?? -1))) {
      if (value !== null) for (const write of written) write.done = Math.min(write.done, seq);
      return;
    }
    const expired =
      this.#retentionMs !== null && value === null && atMs - (overwritten?.askedMs ?? 0) >= this.#retentionMs;
    if (expired) return;
    throw new Violation(
      this.invariant,
      `${where}, but ${overwritten?.value ?? 'a deletion'} from request #${overwritten?.asked} was ` +
        `acknowledged at #${overwritten?.done}`,
    );
  }

  #of(group: string, partition: GroupPartition): Write[] {
    const key = `${group} ${partition}`;
    let writes = this.#writes.get(key);
    if (writes === undefined) {
      writes = [{ value: null, asked: -1, askedMs: 0, done: -1, refused: false }];
      this.#writes.set(key, writes);
    }
    return writes;
  }
}
