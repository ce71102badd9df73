import type { ErrorCode } from '../../base/errors.ts';
import { responseError, ClientError } from '../client-error.ts';
import type { TopicPartition } from '../consumer-protocol.ts';

/** A partition-level error in a Fetch response. */
export class FetchError extends ClientError {
  readonly topic: string;
  readonly partition: number;
  /**
   * The leader epoch sent in the request, or -1 if unknown. If the partition now has a newer epoch, the error
   * may come from a former leader.
   */
  readonly leaderEpoch: number;

  constructor({ topic, partition }: TopicPartition, leaderEpoch: number, errorCode: ErrorCode) {
    super('BROKER_ANSWER', responseError(`fetch from ${topic}-${partition}`, errorCode).message, {
      errorCode,
    });
    this.topic = topic;
    this.partition = partition;
    this.leaderEpoch = leaderEpoch;
  }
}
