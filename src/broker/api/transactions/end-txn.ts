/**
 * EndTxn, versions 0–5: commits or aborts a transaction. Version 5 bumps the producer epoch for the next
 * transaction (KIP-890).
 */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { EndTxnRequest, EndTxnResponse } from '../../../protocol/messages/end-txn.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { TransactionCoordinator } from '../../coordinators/transaction-coordinator.ts';
import type { Services } from '../services.ts';
import { downgradeFencedError } from './fenced-error.ts';

const NO_PRODUCER = -1;
const FIRST_VERSION_WITH_FENCED = 2;
const FIRST_VERSION_WITH_EPOCH_BUMP = 5;
const TRANSACTION_V0 = 0;
const TRANSACTION_V2 = 2;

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
      const reject = (code: ErrorCode): void => {
        const errorCode = downgradeFencedError(code, apiVersion >= FIRST_VERSION_WITH_FENCED);
        context.respond({
          throttleTimeMs: 0,
          errorCode,
          producerId: NO_PRODUCER,
          producerEpoch: NO_PRODUCER,
        });
      };
      if (!authorizer.authorize(context, AclOperation.WRITE, ResourceType.TRANSACTIONAL_ID, transactionalId))
        return reject(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
      if (transactionalId === '') return reject(ErrorCode.INVALID_REQUEST);
      const transactionVersion =
        apiVersion >= FIRST_VERSION_WITH_EPOCH_BUMP ? TRANSACTION_V2 : TRANSACTION_V0;
      return transactions.writeWithProducerId(
        transactionalId,
        (shard, newProducerId) =>
          shard.endTransaction(transactionalId, request, committed, transactionVersion, newProducerId),
        (errorCode, result) => {
          if (context.cancelled) return;
          const code = result?.errorCode ?? errorCode;
          if (result === null || code !== ErrorCode.NONE) reject(code);
          else context.respond({ throttleTimeMs: 0, ...result });
        },
      );
    },
  });
}
