/**
 * Thrown when an invariant or a precondition is violated. Indicates a bug in the calling code, never invalid
 * data from a peer or a file.
 */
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
