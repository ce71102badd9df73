/**
 * Key of the registry of locks held by this process, by device and inode. Record locks are per process, so
 * without the registry two brokers in one process could both lock the same file. It also keeps the lock
 * objects from being garbage collected, which would release them. It lives on the global object because this
 * module may be loaded twice (two bundles or package versions).
 */
const KEY = Symbol.for('odradek.io.locks');

/** Returns the process-wide lock registry. */
export function processLocks(): Map<string, object> {
  const holder = globalThis as { [KEY]?: Map<string, object> };
  return (holder[KEY] ??= new Map());
}
