/** Why a message could not be decoded or encoded. */
export type ProtocolErrorReason =
  | 'truncated' // the input ends before the message does
  | 'length' // a length or count is invalid or exceeds its limit, or there are trailing bytes
  | 'int64' // an int64 is outside the safe integer range
  | 'null' // a non-nullable field is null
  | 'varint' // a varint is too long for its type
  | 'tag' // a tagged field has the wrong size, or its tag is not allowed
  | 'version' // the version, API key or record type is unknown, or the version lacks a field that is set
  | 'value'; // a value is out of range, or a file range is encoded into a single buffer

/**
 * Thrown for malformed input and for values that cannot be encoded. The message names the offending field, if
 * there is one. A malformed request causes its connection to be closed.
 */
export class ProtocolError extends Error {
  override readonly name = 'ProtocolError';
  readonly reason: ProtocolErrorReason;

  constructor(reason: ProtocolErrorReason, message: string) {
    super(message);
    this.reason = reason;
  }
}
