import type { LogEnvironment } from '../log-environment.ts';

/** Minimum interval between progress messages. */
const REPORT_INTERVAL_MS = 5_000;

/** Logs the progress of log loading every few seconds, and a summary at the end. */
export class LoadProgress {
  readonly #environment: LogEnvironment;
  readonly #startMs: number;
  #nextReportMs: number;
  #totalLogs = 0;
  #logsLoaded = 0;
  #totalBytes = 0;
  #bytesChecked = 0;

  constructor(environment: LogEnvironment) {
    this.#environment = environment;
    this.#startMs = environment.clock.monotonicMs();
    this.#nextReportMs = this.#startMs + REPORT_INTERVAL_MS;
  }

  /** Registers a log that has `bytes` to recover. */
  onLogFound(bytes: number): void {
    this.#totalLogs++;
    this.#totalBytes += bytes;
  }

  onBytesChecked(bytes: number): void {
    this.#bytesChecked += bytes;
    this.#maybeReport();
  }

  onLogLoaded(): void {
    this.#logsLoaded++;
    this.#maybeReport();
  }

  /** Logs a summary if any bytes were recovered or loading was slow. */
  onFinished(): void {
    const { clock, logger } = this.#environment;
    const tookMs = Math.round(clock.monotonicMs() - this.#startMs);
    if (this.#bytesChecked === 0 && tookMs < REPORT_INTERVAL_MS) return;
    logger.info('Loaded logs', {
      event: 'log.loaded',
      logs: this.#logsLoaded,
      checkedBytes: this.#bytesChecked,
      tookMs,
    });
  }

  #maybeReport(): void {
    const { clock, logger } = this.#environment;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#nextReportMs) return;
    this.#nextReportMs = nowMs + REPORT_INTERVAL_MS;
    logger.info('Loading logs', {
      event: 'log.loading',
      loaded: this.#logsLoaded,
      logs: this.#totalLogs,
      checkedBytes: this.#bytesChecked,
      bytes: this.#totalBytes,
    });
  }
}
