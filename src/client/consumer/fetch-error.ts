import type { ErrorCode } from '../../base/errors.ts';
import { responseError, ClientError } from '../client-error.ts';
import type { TopicPartition } from '../consumer-protocol.ts';

/** A partition-level error in a Fetch response. */
export class FetchError extends ClientError {
  readonly topic: string;
  readonly partition: number;
  /**
   * The leader epoch sent in the request, or -1 if unknown. A stale epoch means that a deposed leader
   * responded.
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
