import { ErrorCode } from '../base/errors.ts';
import { metadataRecord } from '../metadata/metadata-record.ts';
import type { ApiKey } from '../protocol/api-keys.ts';
import type { ControllerContext } from './controller-context.ts';
import type { ControllerApis } from '../metadata/channel/controller-apis.ts';
import type { ControllerResult } from './controller-request.ts';

const PRODUCER_ID_BLOCK_SIZE = 1000;
/**
 * A cluster's IDs start at a random multiple of `RANGE_SIZE`, far above those of Kafka and earlier releases.
 * Otherwise an imported log would take a new producer's batches for duplicates of its own producer's.
 */
const RANGE_SIZE = 1_000_000;
const FIRST_RANGE = 1_000_000;
const RANGE_COUNT = 999_000_000;

/**
 * Handles AllocateProducerIds (KIP-730) by assigning the next unused block to a broker with a current epoch.
 */
export function allocateProducerIds(
  context: ControllerContext,
  request: ControllerApis[typeof ApiKey.ALLOCATE_PRODUCER_IDS]['request'],
): ControllerResult<ControllerApis[typeof ApiKey.ALLOCATE_PRODUCER_IDS]['response']> {
  const { image } = context.state;
  const errorResult = (errorCode: ErrorCode) => ({
    records: [],
    response: { throttleTimeMs: 0, errorCode, producerIdStart: 0, producerIdLen: 0 },
  });
  if (image.cluster.broker(request.brokerId)?.epoch !== request.brokerEpoch) {
    return errorResult(ErrorCode.STALE_BROKER_EPOCH);
  }
  const unused = image.producerIds?.nextProducerId ?? 0;
  const producerIdStart =
    unused >= FIRST_RANGE * RANGE_SIZE
      ? unused
      : (FIRST_RANGE + context.random.below(RANGE_COUNT)) * RANGE_SIZE;
  const nextProducerId = producerIdStart + PRODUCER_ID_BLOCK_SIZE;
  // Producer ids are held in JavaScript numbers, so the id space is exhausted at 2^53.
  if (!Number.isSafeInteger(nextProducerId)) return errorResult(ErrorCode.UNKNOWN_SERVER_ERROR);
  return {
    records: [
      metadataRecord('ProducerIdsRecord', {
        brokerId: request.brokerId,
        brokerEpoch: request.brokerEpoch,
        nextProducerId,
      }),
    ],
    response: {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      producerIdStart,
      producerIdLen: PRODUCER_ID_BLOCK_SIZE,
    },
  };
}
