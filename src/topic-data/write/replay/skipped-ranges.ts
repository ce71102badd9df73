/** The parts of a source in which a run has skipped records and written none. */
import { intersectRanges } from './ranges.ts';
import type { SourcePosition, SourceRange } from './source.ts';

export class SkippedRanges {
  readonly #ranges: SourceRange[] = [];
  readonly #openByPartition = new Map<number, { endOffset: number }>();

  add({ partition, offset }: SourcePosition): void {
    const open = this.#openByPartition.get(partition);
    if (open !== undefined) {
      open.endOffset = offset + 1;
      return;
    }
    const range = { partition, startOffset: offset, endOffset: offset + 1 };
    this.#ranges.push(range);
    this.#openByPartition.set(partition, range);
  }

  /** Call it for every record that is not skipped. */
  close(partition: number): void {
    this.#openByPartition.delete(partition);
  }

  /** @param unwritten what the run reads. Earlier runs have written the records between these ranges. */
  within(unwritten: readonly SourceRange[]): SourceRange[] {
    return intersectRanges(this.#ranges, unwritten);
  }
}
