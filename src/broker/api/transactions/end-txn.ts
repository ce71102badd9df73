/**
 * EndTxn, versions 0–5: commits or aborts a transaction. Version 5 bumps the producer epoch for the next
 * transaction (KIP-890).
 */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { EndTxnRequest, EndTxnResponse } from '../../../protocol/messages/end-txn.ts';
import { type ApiHandler, api } from '../../../server/dispatch.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { TransactionCoordinator } from '../../coordinators/transaction-coordinator.ts';
import type { Services } from '../services.ts';
import { fencedCode } from './fenced-code.ts';

const NONE = -1;
const FIRST_VERSION_WITH_FENCED = 2;
const FIRST_VERSION_WITH_NEW_EPOCHS = 5;

export function endTxnApi({ authorizer }: Services, transactions: TransactionCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.END_TXN,
    minVersion: 0,
    maxVersion: 5,
    request: EndTxnRequest,
    response: EndTxnResponse,
    handle(context, request) {
      const { transactionalId, committed } = request;
      const { apiVersion } = context;
      const refuse = (code: ErrorCode): void => {
        const errorCode = fencedCode(code, apiVersion >= FIRST_VERSION_WITH_FENCED);
        context.respond({ throttleTimeMs: 0, errorCode, producerId: NONE, producerEpoch: NONE });
      };
      if (!authorizer.authorize(context, AclOperation.WRITE, ResourceType.TRANSACTIONAL_ID, transactionalId))
        return refuse(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
      if (transactionalId === '') return refuse(ErrorCode.INVALID_REQUEST);
      const version = apiVersion >= FIRST_VERSION_WITH_NEW_EPOCHS ? 2 : 0;
      return transactions.writeWithId(
        transactionalId,
        (shard, newProducerId) =>
          shard.endTransaction(transactionalId, request, committed, version, newProducerId),
        (errorCode, answer) => {
          if (context.cancelled) return;
          const code = answer?.errorCode ?? errorCode;
          if (answer === null || code !== ErrorCode.NONE) refuse(code);
          else context.respond({ throttleTimeMs: 0, ...answer });
        },
      );
    },
  });
}
