/** The routes of the HTTP API. Where two paths match a request, the earlier one wins. */
import type { Route } from '../http/route.ts';
import { STOP_STREAM_ROUTE } from '../http/stream-stops.ts';
import { ACL_ROUTES } from './acls/routes.ts';
import { BALANCER_ROUTES } from './balancer/routes.ts';
import { CLUSTER_ROUTES } from './cluster/routes.ts';
import { GROUP_ROUTES } from './groups/routes.ts';
import { MIRROR_ROUTES } from './mirrors/routes.ts';
import { QUOTA_ROUTES } from './quotas/routes.ts';
import { RECORD_ROUTES } from './records/routes.ts';
import { REPLAY_ROUTES } from './replay/routes.ts';
import { TOPIC_ROUTES } from './topics/routes.ts';
import { TRAFFIC_ROUTES } from './traffic/routes.ts';
import { TRANSACTION_ROUTES } from './transactions/routes.ts';
import { USER_ROUTES } from './users/routes.ts';
import { SCHEMA_ROUTES } from './schemas/routes.ts';

export const ROUTES: readonly Route[] = [
  ...CLUSTER_ROUTES,
  ...BALANCER_ROUTES,
  ...TOPIC_ROUTES,
  ...RECORD_ROUTES,
  STOP_STREAM_ROUTE,
  ...REPLAY_ROUTES,
  ...GROUP_ROUTES,
  ...SCHEMA_ROUTES,
  ...TRANSACTION_ROUTES,
  ...MIRROR_ROUTES,
  ...ACL_ROUTES,
  ...USER_ROUTES,
  ...QUOTA_ROUTES,
  ...TRAFFIC_ROUTES,
];
