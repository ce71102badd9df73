import type { Random } from '../../src/base/random.ts';
import type { BrokerProcess } from '../harness/brokers/broker-process.ts';

/** Fraction of restarts that are killed during startup. */
const STARTUP_KILL_RATIO = 0.15;

/** Kills a broker with SIGKILL and restarts it. */
export class CrashingBroker {
  readonly process: BrokerProcess;
  readonly #random: Random;
  /** Number of kills during startup so far. */
  startupKills = 0;

  constructor(process: BrokerProcess, random: Random) {
    this.process = process;
    this.#random = random;
  }

  /**
   * Kills the broker after `delayMs`, calls `whileDown`, and restarts it. Occasionally kills it again during
   * that startup.
   */
  async killAfter(delayMs: number, whileDown: () => void = () => undefined): Promise<void> {
    await pause(delayMs);
    await this.process.kill();
    whileDown();
    if (this.#random.chance(STARTUP_KILL_RATIO)) {
      this.startupKills++;
      this.process.launch();
      await pause(this.#random.below(250));
      await this.process.kill();
    }
    await this.process.start();
  }
}

function pause(durationMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, durationMs));
}
