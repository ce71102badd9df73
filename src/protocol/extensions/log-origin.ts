/** Raft messages with tagged fields that tell when the sender's metadata log was created (ADR 59). */
import { BeginQuorumEpochRequest } from '../messages/begin-quorum-epoch.ts';
import { EndQuorumEpochRequest } from '../messages/end-quorum-epoch.ts';
import { FetchRequest, FetchResponse } from '../messages/fetch.ts';
import { VoteRequest } from '../messages/vote.ts';
import { int64, message, type MessageSpec, type Versions } from '../schema.ts';

/** Far above the tags that Kafka assigns. Kafka and earlier releases ignore them. */
const CREATED_AT_TAG = 16_000;
const CREATED_BEFORE_TAG = 16_001;
const LAST_FETCHED_TIMESTAMP_TAG = 16_002;

/** Each field is -1 if unknown. */
export interface LogOrigin {
  /** The timestamp of the committed batch at offset 0, which is the same on all replicas. */
  readonly logCreatedAtMs: number;
  /** The timestamp of a later batch, for a log that no longer has its first. */
  readonly logCreatedBeforeMs: number;
}

function withLogOrigin(spec: MessageSpec, versions: Versions): MessageSpec {
  return message(spec, () => ({
    ...spec.fields(),
    logCreatedAtMs: int64(versions, { tag: CREATED_AT_TAG, default: -1, ignorable: true }),
    logCreatedBeforeMs: int64(versions, { tag: CREATED_BEFORE_TAG, default: -1, ignorable: true }),
  }));
}

export const RaftFetchRequest = message(FetchRequest, () => ({
  ...withLogOrigin(FetchRequest, '12+').fields(),
  lastFetchedTimestampMs: int64('12+', { tag: LAST_FETCHED_TIMESTAMP_TAG, default: -1, ignorable: true }),
}));
export const RaftFetchResponse = withLogOrigin(FetchResponse, '12+');
export const RaftVoteRequest = withLogOrigin(VoteRequest, '0+');
export const RaftBeginEpochRequest = withLogOrigin(BeginQuorumEpochRequest, '1+');
export const RaftEndEpochRequest = withLogOrigin(EndQuorumEpochRequest, '1+');
