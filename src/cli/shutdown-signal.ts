import {
  type TerminationSignal,
  exit,
  onTerminationSignal,
  SIGNAL_NUMBERS,
  uptimeMs,
} from '../io/process/process.ts';
import { EXIT_SIGNAL_BASE } from './exit-codes.ts';

/**
 * Signals within this window are duplicates: npm and `timeout` signal both the process and its process group.
 */
const DUPLICATE_SIGNAL_WINDOW_MS = 300;

/**
 * Tracks SIGINT, SIGTERM and SIGHUP. The first signal requests a graceful shutdown; a second one exits
 * immediately.
 */
export class ShutdownSignal {
  readonly #controller = new AbortController();
  #signal: TerminationSignal | null = null;

  /** @param onForcedExit called just before a second signal terminates the process */
  constructor(onForcedExit: () => void = () => {}) {
    let firstSignalMs = 0;
    onTerminationSignal((signal) => {
      if (this.#signal === null) {
        firstSignalMs = uptimeMs();
        this.#signal = signal;
        this.#controller.abort();
      } else if (uptimeMs() >= firstSignalMs + DUPLICATE_SIGNAL_WINDOW_MS) {
        onForcedExit();
        exit(EXIT_SIGNAL_BASE + SIGNAL_NUMBERS[signal]);
      }
    });
  }

  get isRequested(): boolean {
    return this.#signal !== null;
  }

  get abortSignal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Exit code for a command that was interrupted by the signal. */
  get exitCode(): number {
    return EXIT_SIGNAL_BASE + (this.#signal === null ? 0 : SIGNAL_NUMBERS[this.#signal]);
  }
}
