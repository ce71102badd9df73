/** Share state with tagged fields through which a leader detects and undoes a log truncation (ADR 45). */
import { ReadShareGroupStateResponse } from '../messages/read-share-group-state.ts';
import { WriteShareGroupStateRequest } from '../messages/write-share-group-state.ts';
import { ShareSnapshotValue } from '../records/share-snapshot.ts';
import { ShareUpdateValue } from '../records/share-update.ts';
import { bool, type FieldSpec, int32, message, type MessageOf, type StructSpec } from '../schema.ts';

/** Far above the tags that Kafka assigns. Kafka and earlier releases ignore them. */
const WRITER_EPOCH_TAG = 16_000;
const TRUNCATES_TAG = 16_001;
const PRECEDING_EPOCH_TAG = 16_002;

const writerEpoch = int32('0+', { tag: WRITER_EPOCH_TAG, default: -1 });
const precedingEpoch = int32('0+', { tag: PRECEDING_EPOCH_TAG, default: -1 });
const truncates = bool('0+', { tag: TRUNCATES_TAG, default: false });

export const ExtendedSnapshotValue = message(ShareSnapshotValue, () => ({
  ...ShareSnapshotValue.fields(),
  writerEpoch,
  precedingEpoch,
}));
export type ExtendedSnapshotValue = MessageOf<typeof ExtendedSnapshotValue>;

export const ExtendedUpdateValue = message(ShareUpdateValue, () => ({
  ...ShareUpdateValue.fields(),
  writerEpoch,
  precedingEpoch,
}));
export type ExtendedUpdateValue = MessageOf<typeof ExtendedUpdateValue>;

export const ExtendedReadStateResponse = message(ReadShareGroupStateResponse, () => {
  const fields = ReadShareGroupStateResponse.fields();
  return { ...fields, results: withPartitionFields(fields.results, { writerEpoch, precedingEpoch }) };
});

export const ExtendedWriteStateRequest = message(WriteShareGroupStateRequest, () => {
  const fields = WriteShareGroupStateRequest.fields();
  return {
    ...fields,
    topics: withPartitionFields(fields.topics, { writerEpoch, truncates, precedingEpoch }),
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
