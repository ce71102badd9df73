const POLL_INTERVAL_MS = 200;

/** Resolves when the parent process has exited. Does not keep this process alive. */
export function parentExit(): Promise<void> {
  const parentPid = process.ppid;
  return new Promise((resolve) => {
    // The kernel assigns an orphan to a new parent.
    const timer = setInterval(() => {
      if (process.ppid === parentPid) return;
      clearInterval(timer);
      resolve();
    }, POLL_INTERVAL_MS).unref();
  });
}
