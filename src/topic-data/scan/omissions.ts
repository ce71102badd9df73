/** What a read left out of its result, and why. */

export const OMISSION_REASONS = [
  'undecodable', // the filter needs a key or value that cannot be decoded
  'missing-field', // the filter selects a field that the record lacks
  'filter-error', // the filter failed in another way, such as comparing a string with a number
  'open-transaction', // at or above the last stable offset
  'deleted', // below the log start offset by the time they were reached
  'truncated', // removed from the end of the log by an unclean leader election
] as const;
export type OmissionReason = (typeof OMISSION_REASONS)[number];

export interface Omission {
  readonly reason: OmissionReason;
  /** Records for the first three reasons. Otherwise offsets, which include transaction markers. */
  readonly count: number;
  /** The position and the message describe the first occurrence. */
  readonly partition: number;
  readonly offset: number;
  readonly message: string;
}

export class Omissions {
  readonly #byReason = new Map<OmissionReason, { readonly first: Omission; count: number }>();

  add(omission: Omission): void {
    if (omission.count <= 0) return;
    const entry = this.#byReason.get(omission.reason);
    if (entry === undefined) this.#byReason.set(omission.reason, { first: omission, count: omission.count });
    else entry.count += omission.count;
  }

  get(reason: OmissionReason): Omission | undefined {
    const entry = this.#byReason.get(reason);
    return entry && { ...entry.first, count: entry.count };
  }

  /** One entry for each reason that occurred. */
  list(): Omission[] {
    return OMISSION_REASONS.flatMap((reason) => this.get(reason) ?? []);
  }
}
