import { loadAddon } from './addon/loader.ts';

const PERIOD_MS = 1000;
/** The process counts as idle at or below this event loop utilization. */
const IDLE_SHARE = 0.05;

/** Detects transitions from busy to idle. */
export class WorkWatch {
  #worked = true;

  /**
   * Takes the utilization (0 to 1) of the last period. Returns true for the first idle period after a busy
   * one.
   */
  ended(share: number): boolean {
    const worked = this.#worked;
    this.#worked = share > IDLE_SHARE;
    return worked && !this.#worked;
  }
}

/**
 * Returns free heap memory to the OS whenever the process goes idle. The C library would otherwise keep the
 * memory freed by V8's compiler threads, about 10 MB after startup and initial load. Has no effect without
 * the addon, and does not keep the process alive.
 */
export function returnIdleMemory(): void {
  const { binding } = loadAddon();
  if (binding === null) return;
  const watch = new WorkWatch();
  let last = performance.eventLoopUtilization();
  const look = (): void => {
    const now = performance.eventLoopUtilization();
    if (watch.ended(performance.eventLoopUtilization(now, last).utilization)) binding.memoryTrim();
    last = now;
  };
  setInterval(look, PERIOD_MS).unref();
}
