/**
 * StreamsGroupTopologyDescriptionUpdate, version 0 (KIP-1331). Kafka stores descriptions in a Java plugin.
 * Without one, heartbeats never request a description, and an update is rejected.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  StreamsGroupTopologyDescriptionUpdateRequest,
  StreamsGroupTopologyDescriptionUpdateResponse,
} from '../../../protocol/messages/streams-group-topology-description-update.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import type { Services } from '../services.ts';

export function topologyDescriptionUpdateApi({ authorizer }: Services, groups: GroupCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE,
    minVersion: 0,
    maxVersion: 0,
    request: StreamsGroupTopologyDescriptionUpdateRequest,
    response: StreamsGroupTopologyDescriptionUpdateResponse,
    handle(context, { groupId }) {
      const fail = (errorCode: ErrorCode, errorMessage: string | null = null): void =>
        context.respond({ throttleTimeMs: 0, errorCode, errorMessage });
      if (!groups.isStreamsProtocolEnabled) return fail(ErrorCode.UNSUPPORTED_VERSION);
      if (!authorizer.authorize(context, AclOperation.READ, ResourceType.GROUP, groupId))
        return fail(ErrorCode.GROUP_AUTHORIZATION_FAILED);
      return fail(
        ErrorCode.UNSUPPORTED_VERSION,
        'The broker has no streams group topology description plugin configured.',
      );
    },
  });
}
