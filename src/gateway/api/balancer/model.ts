import { z } from 'zod';
import { BALANCER_MODES } from '../../../placement/balancer-status.ts';
import { GOALS } from '../../../placement/placement.ts';
import { Int64 } from '../common.ts';

const MAX_BROKERS = 1_000;
const BrokerIds = z.array(z.int()).readonly();

export const BalancerMove = z.object({
  topic: z.string(),
  partition: z.int(),
  from: BrokerIds,
  replicas: BrokerIds,
  sizeBytes: Int64.nullable(),
  goal: z.enum(GOALS),
  reason: z.string(),
});
export type BalancerMove = z.infer<typeof BalancerMove>;

export const UnmetGoal = z.object({ goal: z.enum(GOALS), message: z.string() });
export type UnmetGoal = z.infer<typeof UnmetGoal>;

export const Balancer = z.object({
  mode: z.enum(BALANCER_MODES),
  limits: z.object({ toleranceShare: z.number(), toleranceBytes: z.number(), maxDiskShare: z.number() }),
  pause: z.string().nullable().describe('Why healthy replicas are not moved now'),
  isChecking: z.boolean(),
  checkedAgoMs: z
    .number()
    .nullable()
    .describe('The age of `brokers`, `proposed` and `unmet`; null if unchecked'),
  brokers: z
    .array(
      z.object({
        id: z.int(),
        replicaCount: z.int(),
        leaderCount: z.int().describe('Counts preferred leaders'),
        sizeBytes: Int64.nullable(),
        diskPercent: z.number().nullable(),
      }),
    )
    .describe(
      'The loads once all reassignments have completed. `GET /cluster/log-dirs` has the current ones',
    ),
  running: z.array(BalancerMove),
  proposed: z.array(BalancerMove).describe('The first of `proposedCount` moves'),
  proposedCount: z.int(),
  unmet: z.array(UnmetGoal).readonly(),
  maintenance: BrokerIds,
  draining: z.array(z.object({ id: z.int(), replicaCount: z.int().describe('0 once drained') })).readonly(),
  unsupportedVoters: BrokerIds.describe('Controllers that have no balancer'),
});
export type Balancer = z.infer<typeof Balancer>;

export const DrainSelection = z.strictObject({
  brokers: z.array(z.int32().min(0)).min(1).max(MAX_BROKERS).describe('For a machine, list all its workers'),
});
export type DrainSelection = z.infer<typeof DrainSelection>;

export const DrainPreview = z.object({
  replicaCount: z.int().describe('The replicas to copy, including those of earlier drains'),
  sizeBytes: Int64.nullable(),
  unmet: z.array(UnmetGoal),
  notes: z.array(z.string()).describe('Brokers that receive no replicas, and what the preview omits'),
});
export type DrainPreview = z.infer<typeof DrainPreview>;

export const DrainStart = DrainSelection.extend({
  previewed: DrainPreview.pick({ replicaCount: true, unmet: true })
    .optional()
    .describe('The response of the preview'),
});
export type DrainStart = z.infer<typeof DrainStart>;
