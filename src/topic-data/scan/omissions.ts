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

  addRecord(
    partition: number,
    offset: number,
    { reason, message }: Pick<Omission, 'reason' | 'message'>,
  ): void {
    this.add({ reason, count: 1, partition, offset, message });
  }

  get failure(): Omission | undefined {
    return this.#byReason.size === 0 ? undefined : this.list().find(isFailure);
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

/** Whether a record could not be evaluated. A missing field is normal, as in a tombstone. */
export function isFailure({ reason }: Omission): boolean {
  return reason === 'undecodable' || reason === 'filter-error';
}

const SUMMARIES: Readonly<Record<OmissionReason, readonly [unit: string, predicate: string]>> = {
  undecodable: ['record', 'could not be decoded'],
  'missing-field': ['record', 'lacked a field of the filter'],
  'filter-error': ['record', 'could not be evaluated'],
  'open-transaction': ['offset', 'could not be read yet'],
  deleted: ['offset', 'could no longer be read'],
  truncated: ['offset', 'disappeared from the log'],
};

export function describeOmission({ reason, count, partition, offset, message }: Omission): string {
  const [unit, predicate] = SUMMARIES[reason];
  const summary = count === 1 ? `1 ${unit} ${predicate},` : `${count} ${unit}s ${predicate}, the first`;
  return `${summary} at offset ${offset} of partition ${partition}: ${message}`;
}

export function deletedOffsets(partition: number, from: number, to: number): Omission {
  const message = `Offsets ${from} to ${to - 1} were deleted before they were read`;
  return { reason: 'deleted', count: to - from, partition, offset: from, message };
}

export function truncatedOffsets(partition: number, from: number, to: number): Omission {
  const message = `The log was truncated to offset ${from} after it had been read up to ${to}`;
  return { reason: 'truncated', count: to - from, partition, offset: from, message };
}

export function unstableOffsets(partition: number, from: number, to: number): Omission {
  const message = `Offsets ${from} to ${to - 1} are hidden until an open transaction ends`;
  return { reason: 'open-transaction', count: to - from, partition, offset: from, message };
}
