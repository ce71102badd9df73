import { AssertionFailure } from '../../src/base/assert.ts';

let listener: ((failure: Error) => void) | null = null;

// Inserting a base class intercepts every failure at construction, even if it is caught later. This needs no
// hook in the broker, and keeps any base class installed by the test runner in the chain.
const Base = Object.getPrototypeOf(AssertionFailure) as ErrorConstructor;
Object.setPrototypeOf(
  AssertionFailure,
  class extends Base {
    constructor(message: string) {
      super(message);
      listener?.(this);
    }
  },
);

/** Reports every failed assertion in the broker while `run` is pending. Runs must not overlap. */
export async function watchAssertions(
  onFailure: (failure: Error) => void,
  run: () => Promise<void>,
): Promise<void> {
  listener = onFailure;
  try {
    await run();
  } finally {
    listener = null;
  }
}
