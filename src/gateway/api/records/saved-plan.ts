/** The rest of a scan, for another worker. Unlike a cursor, it has the end offsets. */
import { ClientError } from '../../../client/client-error.ts';
import type { RangeScan } from '../../../topic-data/scan/range-scan.ts';
import { checkTopicId, type ReadPlan } from '../../../topic-data/scan/read-plan.ts';
import type { TopicReader } from '../../../topic-data/scan/topic-reader.ts';

export interface SavedPlan extends Omit<ReadPlan, 'errors'> {
  readonly errors: readonly [number, Pick<ClientError, 'reason' | 'message' | 'errorCode'>][];
}

export function savePlan({ remainingPlan: plan }: RangeScan): SavedPlan {
  return {
    ...plan,
    errors: Array.from(plan.errors, ([partition, { reason, message, errorCode }]) => [
      partition,
      { reason, message, errorCode },
    ]),
  };
}

export function restorePlan(reader: TopicReader, saved: SavedPlan): ReadPlan {
  checkTopicId(reader, saved.cursor);
  const errors = new Map<number, ClientError>();
  for (const [partition, error] of saved.errors)
    errors.set(partition, new ClientError(error.reason, error.message, error));
  return { ...saved, errors };
}
