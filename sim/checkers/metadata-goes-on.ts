import type { SimulationEvent } from '../events.ts';
import { type Checker, Violation } from './checker.ts';

/**
 * A node's metadata offset only increases, and its first image is not one that was already stale at startup.
 * Otherwise the broker could delete or lead partitions that have since been reassigned.
 */
export class MetadataGoesOn implements Checker {
  readonly invariant = 'a node never acts on stale metadata';
  readonly #staleMs: number;
  /** Offset of each node's latest image since startup; -1 before the first image. */
  readonly #offsets = new Map<string, number>();
  /** Minimum offset of each node's first image. */
  readonly #least = new Map<string, number>();
  /** The time at which each offset was first seen on any node, in ascending order. */
  readonly #reached: { readonly offset: number; readonly atMs: number }[] = [];

  /** @param staleMs how long a deposed quorum leader may still consider itself the leader */
  constructor(staleMs: number) {
    this.#staleMs = staleMs;
  }

  on(event: SimulationEvent): void {
    if (event.kind === 'node-starts') {
      const { node, atMs } = event;
      this.#offsets.set(node, -1);
      this.#least.set(node, this.#reachedBy(atMs - this.#staleMs));
    } else if (event.kind === 'image') this.#look(event.node, event.image.provenance.offset, event.atMs);
  }

  #look(node: string, offset: number, atMs: number): void {
    const before = this.#offsets.get(node) ?? -1;
    if (offset <= before)
      throw new Violation(this.invariant, `${node} moved from offset ${before} back to ${offset}`);
    const least = this.#least.get(node) ?? -1;
    if (before < 0 && offset < least)
      throw new Violation(
        this.invariant,
        `${node} started with offset ${offset}, but offset ${least} was committed long before its startup`,
      );
    this.#offsets.set(node, offset);
    if (offset > (this.#reached.at(-1)?.offset ?? -1)) this.#reached.push({ offset, atMs });
  }

  #reachedBy(timeMs: number): number {
    return this.#reached.findLast(({ atMs }) => atMs <= timeMs)?.offset ?? -1;
  }
}
