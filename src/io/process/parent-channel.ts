/** The child's end of a `Subprocess`, or of a worker's `ChildProgram`. */
import { saveCodeCache } from './code-cache.ts';

export function subprocessRole(): string | undefined {
  return process.argv.at(-1);
}

/** Ties this process to its parent: it ends when the parent does, and leaves shutdown signals to it. */
export class ParentChannel<Incoming, Outgoing extends object> {
  constructor(onMessage: (message: Incoming) => void) {
    // A service manager may signal all processes of a service, and the parent decides the order of shutdown.
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);
    process.on('message', (message) => onMessage(message as Incoming));
    process.once('disconnect', exitWithChildren);
    if (!process.connected) exitWithChildren();
  }

  send(message: Outgoing): void {
    if (process.connected) process.send?.(message, undefined, undefined, () => undefined);
  }
}

/** Saves the program's code and the libraries'. Node would do so on exit, but a subprocess is killed. */
export function saveCompileCache(onSaved?: () => void): void {
  saveCodeCache(() => {
    process.getBuiltinModule('node:module').flushCompileCache();
    onSaved?.();
  });
}

function exitWithChildren(): void {
  try {
    process.kill(-process.pid, 'SIGKILL');
  } catch {
    // This process does not lead a process group.
    process.exit(0);
  }
}
