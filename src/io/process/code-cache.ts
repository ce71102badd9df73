/** Passed to the bundled program by `launcher.ts`. */
declare const odradekSaveCodeCache: ((done: () => void) => void) | undefined;

/**
 * Asks the launcher to save V8's code cache for the next startup, unless this process was already started
 * from it. Call it once all startup code has run. Has no effect when running from source or as a library.
 * @param done called, possibly synchronously, once nothing remains to be saved
 */
export function saveCodeCache(done: () => void): void {
  if (typeof odradekSaveCodeCache === 'function') odradekSaveCodeCache(done);
  else done();
}
