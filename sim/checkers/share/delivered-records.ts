import type { SimulationEvent } from '../../core/events.ts';
import type { ShareEvent } from '../../share/share-events.ts';
import { type Checker, Violation } from '../checker.ts';

/** Compares each delivery with the log at the end of the run. */
abstract class DeliveryChecker implements Checker {
  abstract readonly invariant: string;
  readonly #deliveries: Delivery[] = [];

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'share-acquired') this.#deliveries.push(event);
    if (event.kind !== 'share-audit') return;
    const findProblem = this.compareWith(event);
    for (const delivery of this.#deliveries) {
      const problem = delivery.partition === event.partition ? findProblem(delivery) : null;
      if (problem !== null)
        throw new Violation(
          this.invariant,
          `${delivery.call.link} got ${problem} of ${event.partition} at ${delivery.atMs} ms`,
        );
    }
  }

  protected abstract compareWith(audit: Audit): (delivery: Delivery) => string | null;
}

type Delivery = ShareEvent & { kind: 'share-acquired' };
type Audit = ShareEvent & { kind: 'share-audit' };

export class DeliveredBytesChecker extends DeliveryChecker {
  readonly invariant = 'a share fetch returns the batches of the log that contain its acquired records';

  protected compareWith(audit: Audit): (delivery: Delivery) => string | null {
    const crcs = new Map(audit.batches.map(({ offset, crc }) => [offset, crc]));
    return ({ offsets, batches }) => {
      const foreign = batches.find(({ offset, crc }) => crcs.get(offset) !== crc);
      if (foreign !== undefined) return `a batch that is not in the log at offset ${foreign.offset}`;
      for (const acquired of offsets.keys())
        if (!batches.some(({ offset, endOffset }) => offset <= acquired && acquired < endOffset))
          return `no valid batch for acquired offset ${acquired}`;
      return null;
    };
  }
}

/** Applies only to groups with `share.isolation.level=read_committed`. */
export class AbortedDeliveryChecker extends DeliveryChecker {
  readonly invariant = 'a read_committed share group is not delivered aborted records';

  protected compareWith({ records }: Audit): (delivery: Delivery) => string | null {
    const aborted = new Set(records.filter(({ isAborted }) => isAborted).map(({ offset }) => offset));
    return ({ offsets }) => {
      const offset = [...offsets.keys()].find((acquired) => aborted.has(acquired));
      return offset === undefined ? null : `the aborted record at offset ${offset}`;
    };
  }
}
