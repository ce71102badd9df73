/** Thrown when an internal invariant is violated. Always indicates a bug, never bad input. */
export class AssertionFailure extends Error {
  override readonly name = 'AssertionFailure';
}

/**
 * Checks an invariant. Assertions stay enabled in production.
 * @throws AssertionFailure if `condition` is false
 */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionFailure(message);
}

/** Marks an unreachable branch. The call fails to compile if a case is not handled. */
export function unreachable(value: never): never {
  throw new AssertionFailure(`unreachable: ${String(value)}`);
}
