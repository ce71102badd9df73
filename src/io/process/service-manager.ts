/** Reports the service's status to systemd or a compatible service manager. */
import childProcess from 'node:child_process';
import process from 'node:process';

/**
 * Sends the readiness notification if `NOTIFY_SOCKET` is set. Node has no Unix datagram sockets, so this runs
 * `systemd-notify`, which requires `NotifyAccess=all` in the unit.
 */
export function notifyReady(onFailure: (error: Error) => void): void {
  if ((process.env['NOTIFY_SOCKET'] ?? '') === '') return;
  childProcess.execFile('systemd-notify', ['--ready', `--pid=${process.pid}`], (error) => {
    if (error !== null) onFailure(error);
  });
}
