import { AssertionFailure } from '../src/base/assert.ts';

let listener: ((failure: Error) => void) | null = null;

// A new base class sees every failure as it is constructed, whatever catches it later. The product needs no
// hook for this, and a base class that the test runner has installed stays in the chain.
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

/** Reports every failed assertion of the product while `run` is pending. Runs must not overlap. */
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
