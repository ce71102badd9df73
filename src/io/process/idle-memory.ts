import type { EventLoopUtilization } from 'node:perf_hooks';
import { loadAddon } from '../node/addon/loader.ts';

const PERIOD_MS = 1000;
/** The process counts as idle at or below this event loop utilization. */
const IDLE_UTILIZATION = 0.05;

/** Detects transitions from busy to idle. */
export class IdleDetector {
  /** Startup counts as a busy period. */
  #isBusy = true;

  /**
   * Takes the utilization (0 to 1) of the last period. Returns true for the first idle period after a busy
   * one.
   */
  becameIdle(utilization: number): boolean {
    const wasBusy = this.#isBusy;
    this.#isBusy = utilization > IDLE_UTILIZATION;
    return wasBusy && !this.#isBusy;
  }
}

/**
 * Returns free heap memory to the OS whenever the process goes idle. The C library would otherwise keep the
 * memory freed by V8's compiler threads, about 10 MB after startup and initial load. Has no effect without
 * the addon, and does not keep the process alive.
 */
export function trimMemoryWhenIdle(): void {
  const { binding } = loadAddon();
  if (binding === null) return;
  const detector = new IdleDetector();
  // Not sampled yet, because the first use of `performance` loads modules and would delay startup by 2 ms.
  let last: EventLoopUtilization | undefined;
  const check = (): void => {
    const now = performance.eventLoopUtilization();
    if (detector.becameIdle(performance.eventLoopUtilization(now, last).utilization)) binding.memoryTrim();
    last = now;
  };
  setInterval(check, PERIOD_MS).unref();
}
