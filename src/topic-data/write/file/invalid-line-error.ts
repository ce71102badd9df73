/**
 * An input line that cannot be produced. The message omits its subject, as in `has no value field`, because
 * the caller prefixes it with the line's location.
 */
export class InvalidLineError extends Error {
  override readonly name = 'InvalidLineError';
  /** The name of the invalid field, or a column that starts at 1. Null if the entire line is invalid. */
  readonly at: string | number | null;

  constructor(message: string, at: string | number | null = null) {
    super(message);
    this.at = at;
  }
}
