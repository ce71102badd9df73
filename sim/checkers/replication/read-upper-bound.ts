import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/** Leaders and followers return only records below their high watermark to consumers. */
export class ReadUpperBoundChecker implements Checker {
  readonly invariant = 'consumers never read past the high watermark';

  onEvent(event: SimulationEvent): void {
    if (event.kind !== 'sequential-read') return;
    const { reader, partition, end, highWatermark } = event;
    if (end <= highWatermark) return;
    throw new Violation(
      this.invariant,
      `${reader} received ${partition}@${end - 1}, but the high watermark was ${highWatermark}`,
    );
  }
}
