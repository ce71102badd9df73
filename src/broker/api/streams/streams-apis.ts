import type { ApiHandler } from '../../../server/dispatch-table.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import type { Services } from '../services.ts';
import { streamsGroupDescribeApi } from './streams-group-describe.ts';
import { streamsGroupHeartbeatApi } from './streams-group-heartbeat.ts';
import { topologyDescriptionUpdateApi } from './topology-description-update.ts';

/** Creates the handlers for streams groups (KIP-1071). */
export function streamsApis(services: Services, groups: GroupCoordinator): ApiHandler[] {
  return [
    streamsGroupHeartbeatApi(services, groups),
    streamsGroupDescribeApi(services, groups),
    topologyDescriptionUpdateApi(services, groups),
  ];
}
