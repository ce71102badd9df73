import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';
import { endOffsetOf } from './replica-comparator.ts';

/**
 * The leader's high watermark never exceeds the log end offset of an in-sync replica. A replica that has lost
 * data is exempt until its broker registers again.
 */
export class HighWatermarkChecker implements Checker {
  readonly invariant = 'every in-sync replica has all records below the high watermark';

  onEvent(event: SimulationEvent): void {
    if (event.kind !== 'replicas') return;
    const { partition, leaderEpoch, isr, replicas } = event;
    // Ignore leaders of earlier epochs, whose ISR differs from the one in the metadata.
    const leader = replicas.find(({ leadershipEpoch }) => leadershipEpoch === leaderEpoch);
    if (leader === undefined || leader.highWatermark === null) return;
    for (const { node, batches, isRegistrationCurrent } of replicas) {
      if (!isr.includes(node) || !isRegistrationCurrent || endOffsetOf(batches) >= leader.highWatermark)
        continue;
      throw new Violation(
        this.invariant,
        `broker ${node} is in the ISR of ${partition} with log end offset ${endOffsetOf(batches)}, but ` +
          `leader ${leader.node} has high watermark ${leader.highWatermark}`,
      );
    }
  }
}
