import type { Random } from '../../../src/base/random.ts';
import { ClientError } from '../../../src/client/client-error.ts';
import { sleep } from '../../harness/wait.ts';
import type { Testbed } from '../testbed.ts';

/** Long pauses let the connections to the controller go idle. */
const PAUSE_MS = { min: 500, max: 8_000 };
const NAME = 'churn';

/**
 * Repeatedly creates and deletes a topic, so that metadata changes and new replicas start fetching during
 * faults.
 */
export class TopicChurn {
  readonly #done: Promise<void>;
  readonly #stopped = Promise.withResolvers<void>();
  #isStopped = false;

  constructor(testbed: Testbed, random: Random) {
    this.#done = this.#run(testbed, random);
  }

  async stop(): Promise<void> {
    this.close();
    await this.#done;
  }

  close(): void {
    this.#isStopped = true;
    this.#stopped.resolve();
  }

  async #run(testbed: Testbed, random: Random): Promise<void> {
    const topic = { name: NAME, numPartitions: testbed.workerIds.length };
    for (let step = 0; !this.#isStopped; step++) {
      try {
        await testbed.withAdmin((admin) =>
          step % 2 === 0 ? admin.createTopics([topic]) : admin.deleteTopics([NAME]),
        );
      } catch (error) {
        // Client errors are expected, because a fault may leave the cluster without an active controller.
        if (!(error instanceof ClientError)) throw error;
      }
      await Promise.race([sleep(random.between(PAUSE_MS.min, PAUSE_MS.max)), this.#stopped.promise]);
    }
  }
}
