import type { Random } from '../../../src/base/random.ts';
import { ClientError } from '../../../src/client/client-error.ts';
import { sleep } from '../../harness/wait.ts';
import type { Arena } from '../arena.ts';

/** Long pauses let the connections to the controller go idle. */
const PAUSE_MS = { least: 500, most: 8_000 };
const NAME = 'churn';

/**
 * Repeatedly creates and deletes a topic, so that metadata changes and new replicas start fetching during
 * faults.
 */
export class TopicChurn {
  readonly #done: Promise<void>;
  readonly #stopped = Promise.withResolvers<void>();
  #isStopped = false;

  constructor(arena: Arena, random: Random) {
    this.#done = this.#run(arena, random);
  }

  async stop(): Promise<void> {
    this.close();
    await this.#done;
  }

  close(): void {
    this.#isStopped = true;
    this.#stopped.resolve();
  }

  async #run(arena: Arena, random: Random): Promise<void> {
    const topic = { name: NAME, numPartitions: arena.brokerIds.length };
    for (let step = 0; !this.#isStopped; step++) {
      try {
        await arena.ask((admin) =>
          step % 2 === 0 ? admin.createTopics([topic]) : admin.deleteTopics([NAME]),
        );
      } catch (error) {
        // There may be no active controller.
        if (!(error instanceof ClientError)) throw error;
      }
      await Promise.race([sleep(random.between(PAUSE_MS.least, PAUSE_MS.most)), this.#stopped.promise]);
    }
  }
}
