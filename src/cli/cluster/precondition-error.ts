import { BrokerError } from '../../base/broker-error.ts';

/**
 * The requested change is unsafe or impossible in the cluster's current state. The message says how to
 * proceed.
 */
export class PreconditionError extends BrokerError {
  override readonly name = 'PreconditionError';

  constructor(message: string) {
    super('REFUSED', message);
  }
}
