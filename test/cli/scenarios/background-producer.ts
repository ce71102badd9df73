import { Producer } from '../../../src/client/producer/producer.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { MIXED, sizedValue } from '../../harness/data/sized-records.ts';
import { eventually, sleep } from '../../harness/wait.ts';

const WAIT = { timeoutMs: 60_000, intervalMs: 250 };
const SLOWDOWN_AFTER_RECORDS = 500;
const SLOWDOWN_DELAY_MS = 20;

/** Sequentially produces records of mixed sizes to the topic `orders` in the background. */
export class BackgroundProducer {
  readonly #producer: Producer;
  readonly #close: () => Promise<void>;
  readonly #written: string[] = [];
  readonly #running: Promise<void>;
  #isFinishing = false;

  constructor(bootstrap: string) {
    const { ports, close } = realPorts();
    this.#close = close;
    this.#producer = new Producer(ports, { bootstrap: bootstrap.split(','), lingerMs: 0 });
    this.#running = this.#run();
  }

  async #run(): Promise<void> {
    for (let number = 0; !this.#isFinishing; number++) {
      const value = sizedValue(number, MIXED).toString('latin1');
      await this.#producer.send({ topic: 'orders', value: Buffer.from(value, 'latin1') });
      this.#written.push(value);
      // Limit the data volume, because the test reads everything back however long the reassignments take.
      if (number > SLOWDOWN_AFTER_RECORDS) await sleep(SLOWDOWN_DELAY_MS);
    }
  }

  async waitForRecords(count: number): Promise<void> {
    await eventually(`${count} records are written`, () => this.#written.length >= count, WAIT);
  }

  async finish(): Promise<readonly string[]> {
    this.#isFinishing = true;
    await this.#running;
    return this.#written;
  }

  async close(): Promise<void> {
    this.#isFinishing = true;
    this.#producer.close();
    await this.#running.catch(() => undefined);
    await this.#close();
  }
}
