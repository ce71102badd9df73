/** Identifies a record that caused its batch to be rejected. Returned in Produce responses (v8+). */
export interface RecordError {
  /** Index of the record within its batch. */
  readonly batchIndex: number;
  /** Error message for the client. */
  readonly message: string;
}
