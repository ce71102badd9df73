const ACKNOWLEDGE_TYPE_NAMES = ['gap', 'accept', 'release', 'reject', 'renew'] as const;

/** Totals over all share partitions of a broker, in records. */
export class ShareCounters {
  /** By the name of the acknowledgement type. */
  readonly acknowledged = new Map<string, number>(ACKNOWLEDGE_TYPE_NAMES.map((name) => [name, 0]));
  delivered = 0;
  redelivered = 0;
  expiredLocks = 0;
  deadLettersWritten = 0;
  deadLettersDropped = 0;

  recordAcknowledgement(type: number, count: number): void {
    const name = ACKNOWLEDGE_TYPE_NAMES[type] as string;
    this.acknowledged.set(name, (this.acknowledged.get(name) as number) + count);
  }
}
