/** The controller performs a drain, so these routes only edit its list of brokers. */
import { ErrorCode } from '../../../base/errors.ts';
import type { Admin } from '../../../client/admin/admin.ts';
import { changeBrokerList, describeBalancer, NO_BALANCER } from '../../../client/admin/balancer-admin.ts';
import { type BrokerDescription, describeBrokers } from '../../../client/admin/cluster-description.ts';
import { type BalancerStatus, DRAIN_CONFIG } from '../../../placement/balancer-status.ts';
import { ApiError, kafkaError } from '../../http/api-error.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { onCluster } from '../authorize.ts';
import { createClusterView } from '../cluster/cluster-view.ts';
import { Empty } from '../common.ts';
import { previewDrain, requireSameDrain } from './drain-preview.ts';
import { Balancer, DrainPreview, DrainSelection, DrainStart } from './model.ts';

const tag = 'Cluster';

export const BALANCER_ROUTES: readonly Route[] = [
  jsonRoute({
    id: 'describeBalancer',
    method: 'GET',
    path: '/cluster/balancer',
    tag,
    summary: "Describe the balancer's moves, unmet goals, drains and maintenance",
    description: 'Fails with 501 if the cluster has no balancer, as with Apache Kafka.',
    response: Balancer,
    handle: async ({ caller }) => toModel(await requireStatus(caller.shared(createClusterView).admin)),
  }),
  jsonRoute({
    id: 'checkPlacement',
    method: 'POST',
    path: '/cluster/balancer/check',
    tag,
    summary: 'Start a check of the placement, unless the last one is recent',
    description: 'The balancer reports `isChecking` until the check ends.',
    isReadOnly: true,
    body: Empty,
    authorize: onCluster('DESCRIBE'),
    response: Balancer,
    handle: async ({ caller }) => toModel(await requireStatus(caller.shared(createClusterView).admin, true)),
  }),
  jsonRoute({
    id: 'previewDrain',
    method: 'POST',
    path: '/cluster/drain/preview',
    tag,
    summary: 'Predict what a drain would copy and which goals it would miss',
    isReadOnly: true,
    body: DrainSelection,
    authorize: onCluster('DESCRIBE'),
    response: DrainPreview,
    handle: async ({ caller, body }) =>
      previewDrain(caller, await checkDrainable(caller.admin, body), body.brokers),
  }),
  jsonRoute({
    id: 'startDrain',
    method: 'POST',
    path: '/cluster/drain',
    tag,
    summary: 'Start moving all replicas off brokers',
    description:
      'Requires Describe and AlterConfigs on the cluster. Fails with 409 and PREVIEW_CHANGED if it would copy ' +
      'more replicas or miss more goals than previewed. The balancer reports the progress.',
    body: DrainStart,
    authorize: onCluster('ALTER_CONFIGS'),
    response: Empty,
    async handle({ caller, body }) {
      const registered = await checkDrainable(caller.admin, body);
      if (body.previewed !== undefined)
        requireSameDrain(body.previewed, await previewDrain(caller, registered, body.brokers));
      await changeBrokerList(caller.admin, DRAIN_CONFIG, 'add', [...new Set(body.brokers)]);
      return {};
    },
  }),
  jsonRoute({
    id: 'stopDrain',
    method: 'POST',
    path: '/cluster/drain/stop',
    tag,
    summary: 'Let brokers keep and receive replicas again',
    description: 'Running moves complete.',
    body: DrainSelection,
    authorize: onCluster('ALTER_CONFIGS'),
    response: Empty,
    async handle({ caller: { admin }, body }) {
      await requireStatus(admin);
      await changeBrokerList(admin, DRAIN_CONFIG, 'remove', body.brokers);
      return {};
    },
  }),
];

async function requireStatus(admin: Admin, checkPlacement = false): Promise<BalancerStatus> {
  const status = await describeBalancer(admin, checkPlacement);
  if (status === null) throw new ApiError(501, 'NO_BALANCER', NO_BALANCER);
  return status;
}

/** Returns all registered brokers. */
async function checkDrainable(admin: Admin, { brokers }: DrainSelection): Promise<BrokerDescription[]> {
  await requireStatus(admin);
  const registered = await describeBrokers(admin);
  const unknown = brokers.find((id) => !registered.some(({ nodeId }) => nodeId === id));
  if (unknown === undefined) return registered;
  throw kafkaError(ErrorCode.INVALID_REQUEST, `Broker ${unknown} is not registered`);
}

function toModel({ brokers, running, proposed, ...status }: BalancerStatus): Balancer {
  return {
    ...status,
    brokers: brokers.map(withInt64Size),
    running: running.map(withInt64Size),
    proposed: proposed.map(withInt64Size),
  };
}

function withInt64Size<T extends { readonly sizeBytes: number | null }>({
  sizeBytes,
  ...rest
}: T): Omit<T, 'sizeBytes'> & { sizeBytes: string | null } {
  return { ...rest, sizeBytes: sizeBytes?.toFixed(0) ?? null };
}
