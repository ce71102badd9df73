import type { Logger } from '../base/logger.ts';
import type { CheckListener } from '../controller/balancing/balancer.ts';

/** Logs the balancer's advice and unmet goals when they first appear, instead of after every check. */
export function logBalancerChecks(logger: Logger): CheckListener {
  let wasAdvising = false;
  let unmetGoals: readonly string[] = [];
  return ({ mode, proposed, proposedCount, draining, unmet }) => {
    const isDraining = draining.some(({ id }) => proposed[0]?.from.includes(id));
    const isAdvising = mode === 'advise' && proposedCount > 0 && !isDraining;
    if (isAdvising && !wasAdvising)
      logger.info('The balancer proposes moves; "odradek cluster balancer" lists them', {
        event: 'balancer.moves_proposed',
        count: proposedCount,
        reason: proposed[0]?.reason,
      });
    for (const { goal, message } of unmet)
      if (!unmetGoals.includes(goal))
        logger.info('The balancer cannot meet a goal', {
          event: 'balancer.goal_unmet',
          goal,
          reason: message,
        });
    wasAdvising = isAdvising;
    unmetGoals = unmet.map(({ goal }) => goal);
  };
}
