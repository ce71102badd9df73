/**
 * An input line that cannot be produced. The message is a predicate that follows the line's location, such as
 * `has no value field`.
 */
export class InvalidLineError extends Error {
  override readonly name = 'InvalidLineError';
}
