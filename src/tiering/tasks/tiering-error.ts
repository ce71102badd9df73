import type { Steps } from '../../base/steps.ts';
import { DiskError } from '../../io/disk.ts';
import { ObjectStoreError } from '../../io/object-store.ts';
import { CheckpointFormatError } from '../../log/directory/checkpoint-file.ts';
import { RemoteFormatError } from '../layout/segment-objects.ts';
import type { RemoteSegment } from '../metadata/remote-segment.ts';
import type { TieringProblem } from '../tiering-status.ts';

/** A failure of a background task, which is retried. `canceled` means that its replica or log has changed. */
export class TieringError extends Error {
  override readonly name = 'TieringError';
  readonly kind: TieringProblem['kind'] | 'canceled';

  constructor(kind: TieringError['kind'], message: string) {
    super(message);
    this.kind = kind;
  }
}

/** The store works, but an object of a finished upload is missing or corrupt. */
export class MissingObjectError extends TieringError {
  readonly segment: RemoteSegment;

  constructor(segment: RemoteSegment, message: string) {
    super('store', message);
    this.segment = segment;
  }
}

/** Returns the result of `steps` or their operational error, and rethrows any other. */
export function* attempt<T>(steps: Steps<T>): Steps<T | TieringError> {
  try {
    return yield* steps;
  } catch (error) {
    if (error instanceof TieringError) return error;
    if (error instanceof DiskError)
      return new TieringError(error.code === 'ECANCELED' ? 'canceled' : 'local', error.message);
    if (error instanceof RemoteFormatError || error instanceof CheckpointFormatError)
      return new TieringError('read', error.message);
    if (!(error instanceof ObjectStoreError)) throw error;
    const { code, message } = error;
    return new TieringError(code === 'canceled' || code === 'local' ? code : 'store', message);
  }
}
