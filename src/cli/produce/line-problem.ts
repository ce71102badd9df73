/**
 * An input line that cannot be produced. The message is a predicate that follows the line's location, such as
 * `has no value field`.
 */
export class LineProblem extends Error {
  override readonly name = 'InvalidLineError';
}
