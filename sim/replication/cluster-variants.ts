import { Random } from '../../src/base/random.ts';
import { ELR_FEATURE } from '../../src/metadata/features/supported-features.ts';
import { aclRecords, SECURED_SETTINGS } from '../cluster/cluster-security.ts';
import { cleanerSettings, UNCOMPACTED_INTERNAL_TOPICS } from './compacted-topic.ts';
import { topicsWithHighEpochs } from './high-epochs.ts';
import type { ReplicatedClusterPlan } from './replicated-cluster.ts';
import { guaranteesDurability } from './replication-scenario.ts';

/** Separate random stream, so that these draws do not affect the rest of the run. */
const RANDOM_STREAM = 0x76617269;
const SECURED_SHARE = 0.25;
const COMPACTED_SHARE = 0.25;
/** Applies only to runs without eligible leader replicas. */
const HIGH_EPOCHS_SHARE = 0.5;

/**
 * Randomly adds SASL and ACLs, a compacted topic, and leader epochs near overflow to a run.
 * @param pauseMs mean pause between requests of the added clients
 */
export function withVariants<P extends ReplicatedClusterPlan>(plan: P, seed: number, pauseMs = 50): P {
  const random = new Random(seed, RANDOM_STREAM);
  const hasElr = plan.features?.[ELR_FEATURE] === 1;
  const isLossless = guaranteesDurability({ losses: plan.losses, hasElr }, { hasUncleanElections: false });
  const isSecured = random.chance(SECURED_SHARE);
  const deleteRetentionMs = random.pick([5 * pauseMs, 86_400_000]);
  // The final audit expects every acknowledged write, so compaction requires a run that loses no data.
  const compaction = random.chance(COMPACTED_SHARE) && isLossless ? { pauseMs, deleteRetentionMs } : null;
  return {
    ...plan,
    ...(isSecured ? { security: { intruderEveryMs: 4 * pauseMs } } : {}),
    ...(compaction === null ? {} : { compaction }),
    settings: {
      ...plan.settings,
      ...(isSecured ? SECURED_SETTINGS : {}),
      ...(compaction === null ? UNCOMPACTED_INTERNAL_TOPICS : cleanerSettings(compaction)),
    },
    bootstrapRecords: [
      ...(isSecured ? aclRecords() : []),
      ...(!hasElr && random.chance(HIGH_EPOCHS_SHARE) ? topicsWithHighEpochs(plan, random) : []),
    ],
  };
}
