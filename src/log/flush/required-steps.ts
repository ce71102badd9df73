/** Completes a segment swap or a truncation, neither of which can be undone. */
import type { Steps } from '../../base/steps.ts';
import { DiskError } from '../../io/disk.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { isResourceExhausted } from '../disk-errors.ts';
import type { LogCore } from '../log-core.ts';

const RETRY_MS = 1000;
const MAX_RETRIES = 30;

/** Retries a step that lacks disk space or file descriptors, for a limited time because it blocks the log. */
export function* retryWhileExhausted(
  core: LogCore,
  step: () => Steps<void>,
  onDelayed?: (error: DiskError) => void,
): Steps<void> {
  const { clock } = core.resources.environment;
  for (let retries = 0; ; retries++) {
    try {
      return yield* step();
    } catch (error) {
      const isTransient = error instanceof DiskError && isResourceExhausted(error);
      if (!isTransient || core.offline || core.resources.isShuttingDown || retries === MAX_RETRIES)
        throw error;
      if (retries === 0) onDelayed?.(error);
    }
    yield (resume) => void clock.schedule(clock.monotonicMs() + RETRY_MS, resume);
  }
}

/** Looks up the path on each call, because the directory may have been renamed. */
export function flushPartitionDirectory({ resources, location }: LogCore): Steps<void> {
  return completeDisk((done) => resources.environment.disk.flushDirectory(location.path, done));
}
