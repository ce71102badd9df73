import type { BrokerHarness } from '../broker/helpers/broker-harness.ts';

/** Timestamp of the first record of each topic. */
export const START_MS = 1_767_225_600_000;

/**
 * The result of reading data back. `complete`: everything was read. `incomplete`: some data is missing.
 * `detectable`: the client received bytes or offsets that it can tell are wrong, from the CRC or because the
 * next fetch is out of range.
 */
export type Outcome = 'complete' | 'incomplete' | 'detectable';

/** Test data that is written to a broker and verified after the directory is corrupted. */
export interface Dataset {
  /** The single-partition topic that holds the data. */
  readonly topic: string;
  /** If true, offset gaps are expected. */
  readonly isCompacted: boolean;
  /** Writes half 0 or half 1 of the data. The broker is restarted between the halves. */
  write(harness: BrokerHarness, half: number): Promise<void>;
  /**
   * Reads all the data as a client would.
   * @param allowsBadHeader whether a header field outside the CRC may be corrupt without the broker noticing
   * @throws AssertionError if it reads anything that was not written
   */
  check(harness: BrokerHarness, allowsBadHeader: boolean): Promise<Outcome>;
}
