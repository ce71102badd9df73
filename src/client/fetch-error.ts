import type { ErrorCode } from '../base/errors.ts';
import { brokerAnswer, ClientError } from './client-error.ts';
import type { TopicPartition } from './consumer-protocol.ts';

/** A broker's error for one partition of a fetch. */
export class FetchError extends ClientError {
  readonly topic: string;
  readonly partition: number;
  /** The leader epoch that the request named; -1 if unknown. An old one means a deposed leader responded. */
  readonly leaderEpoch: number;

  constructor({ topic, partition }: TopicPartition, leaderEpoch: number, errorCode: ErrorCode) {
    super('BROKER_ANSWER', brokerAnswer(`fetch of ${topic}-${partition}`, errorCode).message, { errorCode });
    this.topic = topic;
    this.partition = partition;
    this.leaderEpoch = leaderEpoch;
  }
}
