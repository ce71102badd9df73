import { Consumer } from '../../src/client/consumer/consumer.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { parseSizedValue, type SizeMix } from '../harness/data/sized-records.ts';
import { TIMEOUT_FACTOR } from '../harness/wait.ts';

/** Maximum time without progress. */
const TIMEOUT_MS = 60_000;
/** Number of already verified records that are read again, to check that a crash did not change them. */
const OVERLAP_RECORDS = 50;

/** The expected content of a partition. */
export interface Expectation {
  readonly topic: string;
  readonly partition: number;
  readonly mix: SizeMix;
  /**
   * Returns the record number expected at `offset`. `found` is the number that was read there, and returning
   * it accepts any record.
   */
  readonly expectedNumber: (offset: number, found: number) => number;
}

/**
 * Reads a partition from slightly before `verifiedEnd` to its current end. Every record must be intact, have
 * the next offset and have the expected number.
 * @param startOffset where to start instead, if that is earlier
 * @returns the new verified end offset.
 * @throws Error describing the first violation.
 */
export async function verify(
  { topic, partition, mix, expectedNumber }: Expectation,
  bootstrap: string,
  verifiedEnd: number,
  startOffset = Infinity,
): Promise<number> {
  const name = `${topic}-${partition}`;
  const { ports, close } = realPorts();
  const consumer = new Consumer(ports, { bootstrap: [bootstrap] });
  let nextOffset = Math.max(Math.min(verifiedEnd - OVERLAP_RECORDS, startOffset), 0);
  consumer.assign([{ topic, partition, offset: nextOffset }]);
  let deadlineMs = performance.now() + TIMEOUT_MS * TIMEOUT_FACTOR;
  try {
    for (let end = -1; end < 0 || nextOffset < end;) {
      if (performance.now() > deadlineMs)
        throw new Error(`${name}: timed out reading at offset ${nextOffset}`);
      for (const { records } of await consumer.fetch(500)) {
        if (records.length > 0) deadlineMs = performance.now() + TIMEOUT_MS * TIMEOUT_FACTOR;
        for (const { offset, value } of records) {
          if (offset !== nextOffset) throw new Error(`${name}: expected offset ${nextOffset}, got ${offset}`);
          const number = parseSizedValue(value, mix);
          if (number === null) throw new Error(`${name}: the record at offset ${offset} is corrupt`);
          const expected = expectedNumber(offset, number);
          if (number !== expected)
            throw new Error(`${name}: expected record ${expected} at offset ${offset}, got record ${number}`);
          nextOffset++;
        }
      }
      // Stop at the first known high watermark, because the producers may still be writing.
      if (end < 0) end = consumer.highWatermark(topic, partition);
    }
  } finally {
    consumer.close();
    await close();
  }
  if (nextOffset < verifiedEnd)
    throw new Error(`${name} ends at offset ${nextOffset}, but previously reached ${verifiedEnd}`);
  return nextOffset;
}
