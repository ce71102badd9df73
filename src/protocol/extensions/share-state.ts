/** Share state with tagged fields through which a leader detects and undoes a log truncation (ADR 45). */
import { ReadShareGroupStateResponse } from '../messages/read-share-group-state.ts';
import { WriteShareGroupStateRequest } from '../messages/write-share-group-state.ts';
import { ShareSnapshotValue } from '../records/share-snapshot.ts';
import { ShareUpdateValue } from '../records/share-update.ts';
import {
  bool,
  type FieldSpec,
  int32,
  int64,
  message,
  type MessageOf,
  structs,
  type StructSpec,
} from '../schema.ts';

/** Far above the tags that Kafka assigns. Kafka and earlier releases ignore them. */
const WRITER_EPOCH_TAG = 16_000;
const TRUNCATES_TAG = 16_001;
const EPOCH_HISTORY_TAG = 16_002;

const writerEpoch = int32('0+', { tag: WRITER_EPOCH_TAG, default: -1 });
const epochHistory = structs(
  '0+',
  'EpochStart',
  { epoch: int32('0+'), startOffset: int64('0+') },
  { tag: EPOCH_HISTORY_TAG },
);
const truncates = bool('0+', { tag: TRUNCATES_TAG, default: false });

export const ExtendedSnapshotValue = message(ShareSnapshotValue, () => ({
  ...ShareSnapshotValue.fields(),
  writerEpoch,
  epochHistory,
}));
export type ExtendedSnapshotValue = MessageOf<typeof ExtendedSnapshotValue>;

export const ExtendedUpdateValue = message(ShareUpdateValue, () => ({
  ...ShareUpdateValue.fields(),
  writerEpoch,
  epochHistory,
}));
export type ExtendedUpdateValue = MessageOf<typeof ExtendedUpdateValue>;

export const ExtendedReadStateResponse = message(ReadShareGroupStateResponse, () => {
  const fields = ReadShareGroupStateResponse.fields();
  return { ...fields, results: withPartitionFields(fields.results, { writerEpoch, epochHistory }) };
});

export const ExtendedWriteStateRequest = message(WriteShareGroupStateRequest, () => {
  const fields = WriteShareGroupStateRequest.fields();
  return {
    ...fields,
    topics: withPartitionFields(fields.topics, { writerEpoch, truncates, epochHistory }),
  };
});

function withPartitionFields<F extends FieldSpec>(topics: F, added: StructSpec['fields']): F {
  const { partitions } = (topics.element as StructSpec).fields;
  return withElementFields(topics, { partitions: withElementFields(partitions as FieldSpec, added) });
}

function withElementFields<F extends FieldSpec>(array: F, added: StructSpec['fields']): F {
  const element = array.element as StructSpec;
  return { ...array, element: { ...element, fields: { ...element.fields, ...added } } };
}
