import type { ChildProcess } from 'node:child_process';
import process from 'node:process';
import { attachStrace } from '../system/strace.ts';

const DETACH_TIMEOUT_MS = 10_000;

/** Injects errors or delays into the system calls of a running process with `strace -e inject`. */
export class FaultInjection {
  readonly #child: ChildProcess;
  readonly #killOnExit = (): void => void this.#child.kill('SIGKILL');

  private constructor(child: ChildProcess) {
    this.#child = child;
    process.once('exit', this.#killOnExit);
  }

  /**
   * Attaches strace to the process.
   * @param calls system call names, such as `pwritev,write`.
   * @param action in strace syntax, such as `error=EIO` or `delay_enter=2000000`, optionally with
   * `:when=1+3`.
   * @param paths restricts the injection to calls on these files.
   */
  static async attach(
    strace: string,
    pid: number,
    { calls, action, paths = [] }: { calls: string; action: string; paths?: readonly string[] },
  ): Promise<FaultInjection> {
    const args = ['-e', `trace=${calls}`, '-e', `inject=${calls}:${action}`, '-e', 'signal=none'];
    for (const path of paths) args.push('-P', path);
    return new FaultInjection(await attachStrace(strace, pid, [...args, '-o', '/dev/null']));
  }

  /** Detaches strace, which ends the injection. */
  async detach(): Promise<void> {
    process.off('exit', this.#killOnExit);
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const exited = new Promise((resolve) => this.#child.once('exit', resolve));
    this.#child.kill('SIGINT');
    // strace hangs if the process exited while strace was attaching to it.
    const killTimer = setTimeout(() => this.#child.kill('SIGKILL'), DETACH_TIMEOUT_MS);
    await exited;
    clearTimeout(killTimer);
  }
}
