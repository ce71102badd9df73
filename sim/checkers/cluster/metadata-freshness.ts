import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * A node's metadata offset only increases until it restarts. Its first image includes everything that any
 * node had published `staleMs` before its startup. Otherwise the broker could delete or lead partitions that
 * have since been reassigned.
 */
export class MetadataFreshnessChecker implements Checker {
  readonly invariant = 'a node never acts on stale metadata';
  readonly #staleMs: number;
  /** Offset of each node's latest image since startup; -1 before the first image. */
  readonly #offsets = new Map<string, number>();
  /** Minimum offset of each node's first image. */
  readonly #minOffsets = new Map<string, number>();
  /** Each new highest offset on any node, with the time at which it was published, in ascending order. */
  readonly #firstSeen: { readonly offset: number; readonly atMs: number }[] = [];

  /** @param staleMs how long a deposed quorum leader may still consider itself the leader */
  constructor(staleMs: number) {
    this.#staleMs = staleMs;
  }

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'node-starting') {
      const { node, atMs } = event;
      this.#offsets.set(node, -1);
      this.#minOffsets.set(node, this.#highestOffsetAt(atMs - this.#staleMs));
    } else if (event.kind === 'image')
      this.#checkImage(event.node, event.image.provenance.offset, event.atMs);
  }

  #checkImage(node: string, offset: number, atMs: number): void {
    const previous = this.#offsets.get(node) ?? -1;
    if (offset <= previous)
      throw new Violation(
        this.invariant,
        `${node} published offset ${offset}, but had already reached offset ${previous}`,
      );
    const minOffset = this.#minOffsets.get(node) ?? -1;
    if (previous < 0 && offset < minOffset)
      throw new Violation(
        this.invariant,
        `${node} started with offset ${offset}, but offset ${minOffset} was committed long before its startup`,
      );
    this.#offsets.set(node, offset);
    if (offset > (this.#firstSeen.at(-1)?.offset ?? -1)) this.#firstSeen.push({ offset, atMs });
  }

  #highestOffsetAt(timeMs: number): number {
    return this.#firstSeen.findLast(({ atMs }) => atMs <= timeMs)?.offset ?? -1;
  }
}
