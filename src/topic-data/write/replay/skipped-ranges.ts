/** The parts of a source in which a run has skipped records and written none. */
import type { SourcePosition, SourceRange } from './source.ts';

export class SkippedRanges {
  /** They may span records that earlier runs have written. */
  readonly ranges: SourceRange[] = [];
  readonly #openByPartition = new Map<number, { endOffset: number }>();

  add({ partition, offset }: SourcePosition): void {
    const open = this.#openByPartition.get(partition);
    if (open !== undefined) {
      open.endOffset = offset + 1;
      return;
    }
    const range = { partition, startOffset: offset, endOffset: offset + 1 };
    this.ranges.push(range);
    this.#openByPartition.set(partition, range);
  }

  /** Call it for every record that is not skipped. */
  close(partition: number): void {
    this.#openByPartition.delete(partition);
  }
}
