import type { ApiHandler } from '../../../server/dispatch-table.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import type { DelayedFetches } from '../records/delayed-fetches.ts';
import { alterShareGroupOffsetsApi, deleteShareGroupOffsetsApi } from './change-share-group-offsets.ts';
import { describeShareGroupOffsetsApi } from './describe-share-group-offsets.ts';
import type { ShareApiServices } from './share-access.ts';
import { shareAcknowledgeApi } from './share-acknowledge.ts';
import { shareFetchApi } from './share-fetch.ts';
import { shareGroupDescribeApi } from './share-group-describe.ts';
import { shareGroupHeartbeatApi } from './share-group-heartbeat.ts';
import { shareStateApis } from './share-state.ts';

/** Creates the handlers for share groups (KIP-932). */
export function shareApis(
  services: ShareApiServices,
  groups: GroupCoordinator,
  delayedFetches: DelayedFetches,
): ApiHandler[] {
  return [
    shareGroupHeartbeatApi(services, groups),
    shareGroupDescribeApi(services, groups),
    shareFetchApi(services, delayedFetches),
    shareAcknowledgeApi(services),
    describeShareGroupOffsetsApi(services, groups),
    alterShareGroupOffsetsApi(services, groups),
    deleteShareGroupOffsetsApi(services, groups),
    ...shareStateApis(services),
  ];
}
