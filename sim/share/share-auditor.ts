import { ErrorCode } from '../../src/base/errors.ts';
import { defineCall, FETCH } from '../../src/client/apis.ts';
import {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
} from '../../src/protocol/messages/describe-share-group-offsets.ts';
import type { ClientHost } from '../replication/client-host.ts';
import { RequestFailedError, RetryingClient } from '../transactions/retrying-client.ts';
import { type DecodedBatch, decodeBatches } from './decode-batches.ts';
import type { LoggedRecord } from './share-events.ts';
import { DEAD_LETTER_TOPIC, GROUP, QUEUE } from './share-scenario.ts';

const DESCRIBE_OFFSETS = defineCall(DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse);
const POLL_MS = 300;
/** Later versions identify topics by ID. */
const FETCH_VERSION = 11;
const MAX_FETCH_BYTES = 4_000_000;
/** The type in a control record's key. */
const ABORT_MARKER = 0;

/** An operator who watches the group's lag, and at the end reads the queue and its dead-letter topic. */
export class ShareAuditor {
  /** The last reported progress, by partition. */
  readonly progress = new Map<number, { readonly startOffset: number; readonly lag: number }>();
  readonly #host: ClientHost;
  readonly #client: RetryingClient;
  #isWatching = true;

  constructor(host: ClientHost) {
    this.#host = host;
    this.#client = new RetryingClient(host);
  }

  /** Polls the group's offsets until `audit` is called. */
  async watch(): Promise<void> {
    const { world } = this.#host;
    while (this.#isWatching) {
      await this.#client.sleep(POLL_MS);
      for (const { partitionIndex, startOffset: offset, lag } of await this.#describe()) {
        this.progress.set(partitionIndex, { startOffset: offset, lag });
        const atMs = world.clock.monotonicMs();
        world.emit({ kind: 'share-start-offset', partition: `${QUEUE}-${partitionIndex}`, offset, atMs });
      }
    }
  }

  async #describe() {
    try {
      const { groups } = await this.#client.send({
        destination: { kind: 'group', key: GROUP },
        call: DESCRIBE_OFFSETS,
        request: { groups: [{ groupId: GROUP, topics: null }] },
        maxVersion: 1,
        retryTimeoutMs: 0,
        errorCodeOf: (response) => response.groups[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR,
      });
      return groups[0]?.topics[0]?.partitions ?? [];
    } catch (error) {
      if (error instanceof RequestFailedError) return [];
      throw error;
    }
  }

  /** @param endOffsetOf returns the log end offset of a `topic-partition`, or 0 if it does not exist */
  async audit(partitions: number, endOffsetOf: (partition: string) => number): Promise<void> {
    this.#isWatching = false;
    const { world } = this.#host;
    const letters = (await this.#read(DEAD_LETTER_TOPIC, 0, endOffsetOf)).flatMap(({ records }) =>
      records().map(({ key, headers }) => {
        const header = (name: string): string =>
          String(headers.find((candidate) => candidate.key === `__dlq.errors.${name}`)?.value);
        const source = `${header('topic')}-${header('partition')}`;
        return { source, offset: Number(header('offset')), key: key?.toString() ?? null };
      }),
    );
    for (let index = 0; index < partitions; index++) {
      const partition = `${QUEUE}-${index}`;
      const batches = await this.#read(QUEUE, index, endOffsetOf);
      const records = loggedRecords(batches, world.clock.wallMs() - world.clock.monotonicMs());
      const deadLetters = letters.filter(({ source }) => source === partition);
      world.emit({ kind: 'share-audit', partition, batches, records, deadLetters });
    }
  }

  async #read(
    topic: string,
    partition: number,
    endOffsetOf: (name: string) => number,
  ): Promise<DecodedBatch[]> {
    const batches: DecodedBatch[] = [];
    const endOffset = endOffsetOf(`${topic}-${partition}`);
    for (let fetchOffset = 0; fetchOffset < endOffset; fetchOffset = batches.at(-1)?.endOffset ?? 0) {
      const { responses } = await this.#client.send({
        destination: { kind: 'leader', topic, partition },
        call: FETCH,
        request: {
          maxWaitMs: POLL_MS,
          minBytes: 1,
          topics: [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: MAX_FETCH_BYTES }] }],
          forgottenTopicsData: [],
        },
        maxVersion: FETCH_VERSION,
        retryTimeoutMs: Infinity,
        errorCodeOf: (response) => {
          const errorCode = response.responses[0]?.partitions[0]?.errorCode ?? response.errorCode;
          // A new leader's high watermark may be behind, in which case the loop fetches again.
          return errorCode === ErrorCode.OFFSET_NOT_AVAILABLE ? ErrorCode.NONE : errorCode;
        },
      });
      batches.push(...decodeBatches(responses[0]?.partitions[0]?.records ?? Buffer.alloc(0)));
    }
    return batches;
  }
}

/** Finds the aborted records from the markers, independently of the broker's transaction index. */
function loggedRecords(batches: readonly DecodedBatch[], wallOffsetMs: number): LoggedRecord[] {
  const isNextMarkerAbort = new Map<number, boolean>();
  const recordsOf = ({ transactionalProducerId: producerId, isControl, records }: DecodedBatch) => {
    if (isControl) isNextMarkerAbort.set(producerId, records()[0]?.key?.readInt16BE(2) === ABORT_MARKER);
    return (isControl ? [] : records()).map(({ offset, key, timestampMs }) => ({
      offset,
      key: String(key),
      timeMs: timestampMs - wallOffsetMs,
      isAborted: isNextMarkerAbort.get(producerId) ?? false,
    }));
  };
  return batches.toReversed().map(recordsOf).reverse().flat();
}
