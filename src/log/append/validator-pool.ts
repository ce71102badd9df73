import { ProduceValidator, type ValidationResources } from '../../records/validate.ts';

/** More validators exist only while that many logs are waiting for asynchronous validation. */
const MAX_IDLE_VALIDATORS = 64;

/**
 * The validators of all logs. Validation is usually synchronous, so one validator serves every partition and
 * stays in the CPU cache.
 */
export class ValidatorPool {
  readonly resources: ValidationResources;
  readonly #idle: ProduceValidator[] = [];

  constructor(resources: ValidationResources) {
    this.resources = resources;
  }

  acquire(): ProduceValidator {
    return this.#idle.pop() ?? new ProduceValidator(this.resources);
  }

  /** The caller must have called the validator's own `release`. */
  release(validator: ProduceValidator): void {
    if (this.#idle.length < MAX_IDLE_VALIDATORS) this.#idle.push(validator);
  }
}
