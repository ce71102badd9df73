/** Runs several test files in one process, which then loads and optimizes the broker's code only once. */
import { join } from 'node:path';
import process from 'node:process';
import { after, describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { checkErrors, resetExpectedErrors } from '../test/harness/error-guard.ts';
import { recordTime } from './test-times.ts';

/**
 * Makes each file a suite, so that its top-level hooks apply only to its own tests. A file is imported when
 * the previous one has finished.
 * @param files paths relative to `root`
 */
export function runFiles(root: string, files: readonly string[]): void {
  const unfinished = new Set(files);
  // Node's runner takes any exit with code 0 for a pass.
  process.on('exit', () => {
    if (unfinished.size === 0) return;
    console.error(`The process exited before these files had finished: ${[...unfinished].join(', ')}`);
    process.exitCode = 1;
  });
  // Without an enclosing test, the process would run its final hooks after the first file.
  void test(`${files.length} files`, async () => {
    for (const file of files) {
      await describe(file, async () => {
        resetExpectedErrors();
        await import(pathToFileURL(join(root, file)).href);
        after(checkErrors);
      });
      unfinished.delete(file);
      recordTime(file);
    }
  });
}
