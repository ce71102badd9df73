/**
 * An input line that cannot be produced. The message omits its subject, as in `has no value field`, because
 * `Input` prefixes it with the line's location.
 */
export class InvalidLineError extends Error {
  override readonly name = 'InvalidLineError';
}
