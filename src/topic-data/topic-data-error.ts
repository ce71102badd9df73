import { BrokerError } from '../base/broker-error.ts';

export type TopicDataErrorKind =
  | 'invalid' // the request, filter or file is malformed
  | 'conflict' // the topic has changed since the request was prepared
  | 'not-found'
  | 'too-large'
  | 'unprocessable' // the request is valid, but cannot be applied to a record
  | 'unavailable'; // a retry may succeed

/** An expected failure that has no Kafka error code. */
export class TopicDataError extends BrokerError {
  override readonly name: string = 'TopicDataError';
  readonly kind: TopicDataErrorKind;

  constructor(kind: TopicDataErrorKind, code: string, message: string) {
    super(code, message);
    this.kind = kind;
  }
}
