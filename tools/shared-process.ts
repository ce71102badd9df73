/** Runs several test files in one process, which then loads and optimizes the broker's code only once. */
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { checkErrors, resetExpectedErrors } from '../test/harness/error-guard.ts';

/**
 * Makes each file a suite, so that its top-level hooks apply only to its own tests. A file is imported when
 * the previous one has finished.
 * @param files paths relative to `root`
 */
export function runFiles(root: string, files: readonly string[]): void {
  // Without an enclosing test, the process would run its final hooks after the first file.
  void test(`${files.length} files`, async () => {
    for (const file of files)
      await describe(file, async () => {
        resetExpectedErrors();
        await import(pathToFileURL(join(root, file)).href);
        after(checkErrors);
      });
  });
}
