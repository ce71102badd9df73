/** AddOffsetsToTxn, versions 0–4: adds a group's offsets topic partition to a transaction. */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  AddOffsetsToTxnRequest,
  AddOffsetsToTxnResponse,
} from '../../../protocol/messages/add-offsets-to-txn.ts';
import { GROUP_METADATA_TOPIC } from '../../../metadata/topics/internal-topics.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import { createInternalTopic, type NewTopicSettings } from '../../cluster/topic-creation.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import type { TransactionCoordinator } from '../../coordinators/transaction-coordinator.ts';
import type { Services } from '../services.ts';
import { downgradeFencedError } from './fenced-error.ts';

const FIRST_VERSION_WITH_FENCED = 2;

export function addOffsetsToTxnApi(
  services: Services,
  {
    groups,
    transactions,
  }: { readonly groups: GroupCoordinator; readonly transactions: TransactionCoordinator },
  offsetsTopic: NewTopicSettings,
): ApiHandler {
  const { authorizer } = services;
  return api({
    apiKey: ApiKey.ADD_OFFSETS_TO_TXN,
    minVersion: 0,
    maxVersion: 4,
    request: AddOffsetsToTxnRequest,
    response: AddOffsetsToTxnResponse,
    handle(context, request) {
      const { transactionalId, groupId } = request;
      const respond = (code: ErrorCode): void => {
        const errorCode = downgradeFencedError(code, context.apiVersion >= FIRST_VERSION_WITH_FENCED);
        if (!context.cancelled) context.respond({ throttleTimeMs: 0, errorCode });
      };
      if (!authorizer.authorize(context, AclOperation.WRITE, ResourceType.TRANSACTIONAL_ID, transactionalId))
        return respond(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
      if (!authorizer.authorize(context, AclOperation.READ, ResourceType.GROUP, groupId))
        return respond(ErrorCode.GROUP_AUTHORIZATION_FAILED);
      if (transactionalId === '') return respond(ErrorCode.INVALID_REQUEST);
      const add = (): void => {
        const partition = groups.partitionFor(groupId);
        if (partition < 0) return respond(ErrorCode.COORDINATOR_NOT_AVAILABLE);
        const partitions = new Map([[GROUP_METADATA_TOPIC, new Set([partition])]]);
        return transactions.addPartitions(transactionalId, request, partitions, (errorCode, added) =>
          respond(added ?? errorCode),
        );
      };
      // Many clients look up the group coordinator only after this request, so the offsets topic may not
      // exist yet.
      if (groups.partitionFor(groupId) >= 0) return add();
      return createInternalTopic(services, offsetsTopic, () => {
        if (!context.cancelled) context.guard(add);
      });
    },
  });
}
