/** DescribeTransactions, version 0 (KIP-664): describes transactional ids that this broker coordinates. */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  DescribeTransactionsRequest,
  DescribeTransactionsResponse,
} from '../../../protocol/messages/describe-transactions.ts';
import { STATE_NAMES, type Transaction } from '../../../coordinator/transaction/transaction.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { TransactionCoordinator } from '../../coordinators/transaction-coordinator.ts';
import type { Services } from '../services.ts';

type TransactionDescription = InputOf<typeof DescribeTransactionsResponse>['transactionStates'][number];

export function describeTransactionsApi(
  { authorizer }: Services,
  transactions: TransactionCoordinator,
): ApiHandler {
  return api({
    apiKey: ApiKey.DESCRIBE_TRANSACTIONS,
    minVersion: 0,
    maxVersion: 0,
    request: DescribeTransactionsRequest,
    response: DescribeTransactionsResponse,
    handle(context, { transactionalIds }) {
      const describe = (transactionalId: string): TransactionDescription => {
        if (
          !authorizer.authorize(
            context,
            AclOperation.DESCRIBE,
            ResourceType.TRANSACTIONAL_ID,
            transactionalId,
          )
        )
          return errorDescription(transactionalId, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
        if (transactionalId === '') return errorDescription(transactionalId, ErrorCode.INVALID_REQUEST);
        let description = errorDescription(transactionalId, ErrorCode.TRANSACTIONAL_ID_NOT_FOUND);
        // Reads complete synchronously.
        transactions.read(transactionalId, (errorCode, transaction) => {
          if (errorCode !== ErrorCode.NONE) description = errorDescription(transactionalId, errorCode);
          else if (transaction !== null) description = toDescription(transactionalId, transaction);
        });
        const canDescribe = ({ topic }: { readonly topic: string }): boolean =>
          authorizer.permits(context, AclOperation.DESCRIBE, ResourceType.TOPIC, topic);
        return { ...description, topics: description.topics.filter(canDescribe) };
      };
      context.respond({ throttleTimeMs: 0, transactionStates: transactionalIds.map(describe) });
    },
  });
}

function toDescription(transactionalId: string, transaction: Transaction): TransactionDescription {
  const { producerId, producerEpoch, timeoutMs, startMs, partitions } = transaction;
  return {
    errorCode: ErrorCode.NONE,
    transactionalId,
    transactionState: STATE_NAMES[transaction.state],
    transactionTimeoutMs: timeoutMs,
    transactionStartTimeMs: startMs,
    producerId,
    producerEpoch,
    topics: [...partitions].map(([topic, indexes]) => ({ topic, partitions: [...indexes] })),
  };
}

function errorDescription(transactionalId: string, errorCode: ErrorCode): TransactionDescription {
  return {
    errorCode,
    transactionalId,
    transactionState: '',
    transactionTimeoutMs: 0,
    transactionStartTimeMs: 0,
    producerId: 0,
    producerEpoch: 0,
    topics: [],
  };
}
