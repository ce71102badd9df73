import type { Steps } from '../../base/steps.ts';
import { MAX_COLD_READS } from '../../io/disk-steps.ts';
import type { ReadResult } from './read-types.ts';

/** Like `retryOnColdRead`, for a log read, which reports a page cache miss in its result. */
export function* warmRead(read: (nonBlocking: boolean) => ReadResult): Steps<ReadResult> {
  for (let tries = 0; ; tries++) {
    const result = read(tries < MAX_COLD_READS);
    const { cold } = result;
    if (cold === null) return result;
    yield (resume) => cold.warm(resume);
  }
}
