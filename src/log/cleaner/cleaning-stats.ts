/** Statistics for one cleaning pass. */
export class CleaningStats {
  readonly startedMs: number;
  /** Monotonic time at which the offset map was complete. */
  mapCompletedMs: number;
  mapBytesRead = 0;
  mapRecordsRead = 0;
  bytesRead = 0;
  bytesWritten = 0;
  recordsRead = 0;
  recordsWritten = 0;
  /** Records without a key. They are invalid in a compacted log and are dropped. */
  invalidRecords = 0;
  /** Batches past their delete horizon that another replica may still need. */
  batchesKeptForReplicas = 0;
  /** Fraction of the offset map that was used. */
  utilization = 0;

  /** @param nowMs monotonic time */
  constructor(nowMs: number) {
    this.startedMs = nowMs;
    this.mapCompletedMs = nowMs;
  }

  addMapBytesRead(bytes: number): void {
    this.mapBytesRead += bytes;
  }

  addMapRecordsRead(count: number): void {
    this.mapRecordsRead += count;
  }

  onMapCompleted(utilization: number, nowMs: number): void {
    this.utilization = utilization;
    this.mapCompletedMs = nowMs;
  }

  addBytesRead(bytes: number): void {
    this.bytesRead += bytes;
  }

  addBytesWritten(bytes: number): void {
    this.bytesWritten += bytes;
  }

  addRecordsRead(count: number): void {
    this.recordsRead += count;
  }

  addRecordsWritten(count: number): void {
    this.recordsWritten += count;
  }

  addInvalidRecords(count: number): void {
    this.invalidRecords += count;
  }

  /** Bytes written as a fraction of bytes read. */
  get recopyRatio(): number {
    return this.bytesRead === 0 ? 0 : this.bytesWritten / this.bytesRead;
  }
}
