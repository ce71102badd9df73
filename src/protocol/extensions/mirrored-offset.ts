/** The offset commit record with a tagged field that marks the offsets that a mirror wrote. */
import { OffsetCommitValue } from '../records/offset-commit.ts';
import { bool, message, type MessageOf } from '../schema.ts';

/** Far above the tags that Kafka assigns. Kafka and earlier releases ignore it. */
const MIRRORED_TAG = 16_000;

export const StoredOffsetValue = message(OffsetCommitValue, () => ({
  ...OffsetCommitValue.fields(),
  isMirrored: bool('4+', { tag: MIRRORED_TAG, default: false, ignorable: true }),
}));
export type StoredOffsetValue = MessageOf<typeof StoredOffsetValue>;
