import type { ApiHandler } from '../../../server/dispatch-table.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import type { Services } from '../services.ts';

/** Creates the handlers for streams groups (KIP-1071). */
export function streamsApis(_services: Services, _groups: GroupCoordinator): ApiHandler[] {
  return [];
}
