/** A share group member that sends requests one by one, and shows the responses in a compact notation. */
import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { AcknowledgeType } from '../../src/coordinator/share/acknowledgements.ts';
import {
  ShareAcknowledgeRequest,
  ShareAcknowledgeResponse,
} from '../../src/protocol/messages/share-acknowledge.ts';
import { ShareFetchRequest, ShareFetchResponse } from '../../src/protocol/messages/share-fetch.ts';
import type { InputOf } from '../../src/protocol/schema.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';

const ShareFetch = { request: ShareFetchRequest, response: ShareFetchResponse };
const ShareAcknowledge = { request: ShareAcknowledgeRequest, response: ShareAcknowledgeResponse };

export type FetchOptions = Partial<InputOf<typeof ShareFetchRequest>> & { readonly acknowledge?: string };

/** Parses `accept 0-4, release 5` into acknowledgement batches. */
export function acknowledgementBatches(text: string) {
  return [...text.matchAll(/([a-z]+) (\d+)(?:-(\d+))?/g)].map(([, type = '', first, last = first]) => ({
    firstOffset: Number(first),
    lastOffset: Number(last),
    acknowledgeTypes: [AcknowledgeType[type.toUpperCase() as keyof typeof AcknowledgeType]],
  }));
}

/** One member's share session for partition 0 of a topic. */
export class ShareSessionClient {
  readonly client: TestClient;
  epoch = 0;
  /** The record batches of the last fetch. */
  records: Buffer = Buffer.alloc(0);
  readonly #ids: { readonly groupId: string; readonly memberId: string };
  readonly #topicId: string;

  constructor(
    client: TestClient,
    { topicId, ...ids }: { groupId: string; memberId: string; topicId: string },
  ) {
    this.client = client;
    this.#ids = ids;
    this.#topicId = topicId;
  }

  async fetchResponse({ acknowledge = '', ...fields }: FetchOptions = {}): Promise<ShareFetchResponse> {
    const response = await this.client.call(ShareFetch, 2, {
      ...this.#ids,
      shareSessionEpoch: this.epoch,
      maxWaitMs: 500,
      minBytes: 1,
      maxRecords: 500,
      batchSize: 500,
      topics: this.#topics(acknowledge),
      forgottenTopicsData: [],
      ...fields,
    });
    if (response.errorCode === ErrorCode.NONE) this.epoch++;
    return response;
  }

  /** Returns the errors and the acquired ranges. `0-4 7#2` means that offset 7 is on its second delivery. */
  async fetch(options: FetchOptions = {}): Promise<string> {
    const { errorCode, responses } = await this.fetchResponse(options);
    const partitions = responses.flatMap((topic) => topic.partitions);
    this.records = Buffer.concat(partitions.flatMap(({ records }) => records ?? []));
    const errors = [
      errorCode,
      ...partitions.flatMap((partition) => [partition.errorCode, partition.acknowledgeErrorCode]),
    ];
    const ranges = partitions
      .flatMap(({ acquiredRecords }) => acquiredRecords)
      .map(
        ({ firstOffset: first, lastOffset: last, deliveryCount: count }) =>
          `${first}${last > first ? `-${last}` : ''}${count > 1 ? `#${count}` : ''}`,
      );
    return [...errors.filter((code) => code !== ErrorCode.NONE).map(errorName), ...ranges].join(' ');
  }

  /** Returns the name of the error code. */
  async acknowledge(
    text: string,
    fields: Partial<InputOf<typeof ShareAcknowledgeRequest>> = {},
  ): Promise<string> {
    const { errorCode, responses } = await this.client.call(ShareAcknowledge, 2, {
      ...this.#ids,
      shareSessionEpoch: this.epoch,
      isRenewAck: text.includes('renew'),
      topics: this.#topics(text),
      ...fields,
    });
    if (errorCode === ErrorCode.NONE) this.epoch++;
    return errorName(errorCode || (responses[0]?.partitions[0]?.errorCode ?? ErrorCode.NONE));
  }

  /** Closes the session, which releases the member's records. */
  async close(): Promise<string> {
    const result = await this.acknowledge('', { shareSessionEpoch: -1 });
    this.epoch = 0;
    return result;
  }

  #topics(text: string) {
    return [
      {
        topicId: this.#topicId,
        partitions: [{ partitionIndex: 0, acknowledgementBatches: acknowledgementBatches(text) }],
      },
    ];
  }
}
