import type { Logger } from '../base/logger.ts';
import type { MemoryBudget } from '../base/memory-budget.ts';
import type { Clock } from '../io/clock.ts';

const WARNING_INTERVAL_MS = 60_000;

/** Each share is throttled separately, so that a busy one cannot hide another. */
export function warnOnRejections(memory: MemoryBudget, clock: Clock, logger: Logger): void {
  for (const [component, share] of Object.entries(memory)) {
    let nextWarningMs = Number.NEGATIVE_INFINITY;
    share.onRejected = () => {
      const nowMs = clock.monotonicMs();
      if (nowMs < nextWarningMs) return;
      nextWarningMs = nowMs + WARNING_INTERVAL_MS;
      logger.warn(
        'Memory share is full; rejecting new entries until some expire or the node gets more memory',
        {
          event: 'broker.memory_share_full',
          component,
          usedBytes: share.usedBytes,
          limitBytes: share.limitBytes,
          rejections: share.rejections,
        },
      );
    };
  }
}
