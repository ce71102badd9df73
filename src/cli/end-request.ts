import { type EndSignal, exit, onEndSignal, SIGNAL_NUMBERS, uptimeMs } from '../io/node/process.ts';
import { EXIT_SIGNAL_BASE } from './exit-codes.ts';

/**
 * Signals within this window are duplicates: npm and `timeout` signal both the process and its process group.
 */
const SAME_SIGNAL_MS = 300;

/**
 * Tracks SIGINT, SIGTERM and SIGHUP. The first signal requests a graceful shutdown; a second one exits
 * immediately.
 */
export class EndRequest {
  readonly #controller = new AbortController();
  #signal: EndSignal | null = null;

  /** @param onForcedExit called just before a second signal terminates the process */
  constructor(onSecond: () => void = () => {}) {
    let firstMs = 0;
    onEndSignal((signal) => {
      if (this.#signal === null) {
        firstMs = uptimeMs();
        this.#signal = signal;
        this.#controller.abort();
      } else if (uptimeMs() >= firstMs + SAME_SIGNAL_MS) {
        onSecond();
        exit(EXIT_SIGNAL_BASE + SIGNAL_NUMBERS[signal]);
      }
    });
  }

  get came(): boolean {
    return this.#signal !== null;
  }

  get abort(): AbortSignal {
    return this.#controller.signal;
  }

  /** Exit code for a command that was interrupted by the signal. */
  get exitCode(): number {
    return EXIT_SIGNAL_BASE + (this.#signal === null ? 0 : SIGNAL_NUMBERS[this.#signal]);
  }
}
