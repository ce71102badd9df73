import { ResourceType } from '../../../client/admin/configs.ts';
import { findRisks } from '../../../client/admin/safety/change-risks.ts';
import { reasonsToForce, type TopicChange } from '../../../client/admin/safety/topic-change.ts';
import type { Caller } from '../../auth/caller.ts';
import type { GatewayConfig } from '../../config.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import type { ForceQuery } from '../common.ts';
import { refuseUnlessForced } from '../force.ts';
import { ChangeRisks, ProposedChange, TopicParams } from './model.ts';
import { toConfigChanges } from './topic-configs.ts';

export const RISK_ROUTE: Route = jsonRoute({
  id: 'checkTopicChange',
  method: 'POST',
  path: '/topics/{topic}/risks',
  tag: 'Topics',
  summary: 'List the risks of a change, without applying it',
  isReadOnly: true,
  params: TopicParams,
  body: ProposedChange,
  response: ChangeRisks,
  handle: async ({ caller, config, params, body }) => ({
    risks: await findRisks(caller.admin, toChange(params.topic, body), config.registry?.topic),
  }),
});

interface ChangeContext {
  readonly caller: Caller;
  readonly config: GatewayConfig;
  readonly query: ForceQuery;
}

/** @throws ApiError if the change has a blocking risk, unless the request sets `force` */
export async function requireSafe(
  { caller, config, query }: ChangeContext,
  topic: string,
  change: ProposedChange,
): Promise<void> {
  if (query.force) return;
  const risks = await findRisks(caller.admin, toChange(topic, change), config.registry?.topic);
  refuseUnlessForced(reasonsToForce(risks), query);
}

function toChange(topic: string, change: ProposedChange): TopicChange {
  const { action: kind, replicationFactor = -1, set = {}, partitions = [] } = change;
  if (kind === 'create-topic') return { kind, topic: { name: topic, replicationFactor, configs: set } };
  if (kind === 'reassign') return { kind, placements: partitions.map((entry) => ({ topic, ...entry })) };
  if (kind === 'alter-configs')
    return { kind, resource: { type: ResourceType.TOPIC, name: topic }, changes: toConfigChanges(change) };
  return { kind: kind === 'delete-topic' ? 'delete-topics' : kind, topics: [topic] };
}
