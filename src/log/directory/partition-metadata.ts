import { isValidUuid, type Uuid } from '../../base/uuid.ts';
import { CheckpointFormatError } from './checkpoint-file.ts';

/** Returns the contents of `partition.metadata`, which has no trailing newline. */
export function formatPartitionMetadata(topicId: Uuid): string {
  return `version: 0\ntopic_id: ${topicId}`;
}

/**
 * Returns the topic ID in `partition.metadata`.
 * @throws CheckpointFormatError
 */
export function parsePartitionMetadata(text: string): Uuid {
  const fields = new Map(
    text
      .split('\n')
      .map((line) => line.split(':'))
      .map(([key = '', value = '']) => [key.trim(), value.trim()]),
  );
  const version = fields.get('version');
  const topicId = fields.get('topic_id') ?? '';
  if (version !== '0') throw new CheckpointFormatError(`unknown version ${version}`);
  if (!isValidUuid(topicId)) throw new CheckpointFormatError(`topic_id is not a valid UUID: ${topicId}`);
  return topicId;
}

const MAX_CORRUPT_ID_CHARACTERS = 4;

/** No checksum covers a stored topic ID, but two random IDs never differ in only a few characters. */
export function isCorruptTopicId(stored: Uuid, topicId: Uuid): boolean {
  const differences = stored.split('').filter((character, i) => character !== topicId[i]).length;
  return differences > 0 && differences <= MAX_CORRUPT_ID_CHARACTERS;
}
