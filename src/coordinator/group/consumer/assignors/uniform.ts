import type { Steps } from '../../../../base/steps.ts';
import type { Partitions } from '../../modern/partitions.ts';
import type { GroupSpec } from '../../modern/assignor.ts';
import type { WorkBudget } from '../../../../base/work-budget.ts';
import { assignUniformHeterogeneous } from './uniform-heterogeneous.ts';
import { assignUniformHomogeneous } from './uniform-homogeneous.ts';

/**
 * The `uniform` assignor: balances the number of partitions per member, while keeping partitions with their
 * previous owners where it can. Racks are ignored, as in Kafka 4.2.
 */
export function* assignUniform(spec: GroupSpec, budget: WorkBudget): Steps<ReadonlyMap<string, Partitions>> {
  if (spec.members.length === 0) return new Map();
  return yield* spec.isHomogeneous
    ? assignUniformHomogeneous(spec, budget)
    : assignUniformHeterogeneous(spec, budget);
}
