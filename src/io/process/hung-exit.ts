/**
 * Turns an exit into SIGKILL if a disk is hung and a file operation is pending on libuv's thread pool. A
 * normal exit joins those threads, so it would never finish.
 */
export function killOnHungExit(isDiskHung: () => boolean): void {
  process.on('exit', () => {
    if (isDiskHung() && process.getActiveResourcesInfo().includes('FSReqCallback'))
      process.kill(process.pid, 'SIGKILL');
  });
}
