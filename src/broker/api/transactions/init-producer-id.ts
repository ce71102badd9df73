/**
 * InitProducerId, versions 0–5 (version 6 is unstable in Kafka 4.2 and not advertised). An idempotent
 * producer gets a new id with epoch 0. For a transactional producer, earlier instances with the same
 * transactional id are fenced.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  InitProducerIdRequest,
  InitProducerIdResponse,
} from '../../../protocol/messages/init-producer-id.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import type { ProducerIdManager } from '../../cluster/producer-id-manager.ts';
import type { TransactionCoordinator } from '../../coordinators/transaction-coordinator.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { downgradeFencedError } from './fenced-error.ts';

const NO_PRODUCER = -1;
const FIRST_VERSION_WITH_FENCED = 4;

type Context = RequestContext<InputOf<typeof InitProducerIdResponse>>;

export function initProducerIdApi(
  services: Services,
  producerIds: ProducerIdManager,
  transactions: TransactionCoordinator,
  maxTimeoutMs: number,
): ApiHandler {
  return api({
    apiKey: ApiKey.INIT_PRODUCER_ID,
    minVersion: 0,
    maxVersion: 5,
    request: InitProducerIdRequest,
    response: InitProducerIdResponse,
    handle(context, request) {
      const requestError = checkRequest(services, context, request);
      if (requestError !== ErrorCode.NONE) return reject(context, requestError);
      const { transactionalId, transactionTimeoutMs: timeoutMs } = request;
      // A producer that is rejected here retries without having any batches in flight.
      const isNew = transactionalId === null && request.producerId === NO_PRODUCER;
      if (isNew && !services.memory.producers.admitNew())
        return reject(context, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
      if (transactionalId === null)
        return producerIds.allocate((errorCode, producerId) => {
          if (context.cancelled) return;
          context.respond({
            errorCode,
            producerId,
            producerEpoch: errorCode === ErrorCode.NONE ? 0 : NO_PRODUCER,
          });
        });
      if (timeoutMs <= 0 || timeoutMs > maxTimeoutMs)
        return reject(context, ErrorCode.INVALID_TRANSACTION_TIMEOUT);
      const { producerId, producerEpoch } = request;
      const expected = producerId === NO_PRODUCER ? null : { producerId, producerEpoch };
      return transactions.writeWithProducerId(
        transactionalId,
        (shard, newProducerId) =>
          shard.initProducerId({ transactionalId, timeoutMs, expected, newProducerId }),
        (errorCode, result) => {
          if (context.cancelled) return;
          const code = result?.errorCode ?? errorCode;
          if (result === null || code !== ErrorCode.NONE) reject(context, code);
          else context.respond(result);
        },
      );
    },
  });
}

function reject(context: Context, code: ErrorCode): void {
  const errorCode = downgradeFencedError(code, context.apiVersion >= FIRST_VERSION_WITH_FENCED);
  context.respond({ errorCode, producerId: NO_PRODUCER, producerEpoch: NO_PRODUCER });
}

function checkRequest(
  services: Services,
  context: RequestContext,
  request: InitProducerIdRequest,
): ErrorCode {
  const { transactionalId, producerId, producerEpoch } = request;
  const { authorizer } = services;
  if (transactionalId !== null) {
    if (!authorizer.authorize(context, AclOperation.WRITE, ResourceType.TRANSACTIONAL_ID, transactionalId))
      return ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    if (transactionalId === '') return ErrorCode.INVALID_REQUEST;
  } else if (
    // WRITE on any topic implies IDEMPOTENT_WRITE.
    !authorizer.permitsAny(context, AclOperation.WRITE, ResourceType.TOPIC) &&
    !authorizer.authorize(context, AclOperation.IDEMPOTENT_WRITE, ResourceType.CLUSTER, CLUSTER_RESOURCE)
  )
    return ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
  // The producer id and epoch must be either both set or both absent.
  return (producerId === NO_PRODUCER) === (producerEpoch === NO_PRODUCER)
    ? ErrorCode.NONE
    : ErrorCode.INVALID_REQUEST;
}
