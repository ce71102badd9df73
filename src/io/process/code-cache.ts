/** Passed to the bundled program by `launcher.ts`. */
declare const odradekSaveCodeCache: (() => void) | undefined;

/**
 * Asks the launcher to save V8's code cache for the next startup, unless this process was already started
 * from it. Call it once all startup code has run. Has no effect when running from source or as a library.
 */
export function saveCodeCache(): void {
  if (typeof odradekSaveCodeCache === 'function') odradekSaveCodeCache();
}
