import { ErrorCode } from '../../src/base/errors.ts';
import { Admin } from '../../src/client/admin/admin.ts';
import { defineCall } from '../../src/client/apis.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { MetadataImage } from '../../src/metadata/metadata-image.ts';
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
} from '../../src/protocol/messages/alter-replica-log-dirs.ts';
import { DATA_DIRECTORY, SECOND_DIRECTORY } from '../core/simulated-node.ts';
import type { ClientHost } from './client-host.ts';

const ALTER_REPLICA_LOG_DIRS = defineCall(AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse);
const TIMEOUT_MS = 5_000;

/**
 * Moves replicas between a broker's log directories. A random move may reverse one that is still in progress.
 */
export class DirectoryMover {
  readonly #host: ClientHost;
  readonly #admin: Admin;

  constructor(host: ClientHost) {
    this.#host = host;
    this.#admin = new Admin(host.ports, { ...host.options, timeoutMs: TIMEOUT_MS });
  }

  /** Moves a random replica to a random directory. */
  move(image: MetadataImage): void {
    const { random, world } = this.#host;
    const topics = [...image.topics.all()];
    if (topics.length === 0) return;
    const { name, partitions } = random.pick(topics);
    const [partition, { replicas }] = random.pick([...partitions]);
    const broker = random.pick(replicas);
    const path = random.pick([DATA_DIRECTORY, SECOND_DIRECTORY]);
    const request = { dirs: [{ path, topics: [{ name, partitions: [partition] }] }] };
    const description = `move ${name}-${partition} on broker ${broker} to ${path}`;
    // Describe the cluster first to learn the broker's address.
    const described = this.#admin.describeCluster();
    described
      .then(() => this.#admin.request(ALTER_REPLICA_LOG_DIRS, () => request, broker))
      .then(
        ({ results }) => {
          const errorCode = results[0]?.partitions[0]?.errorCode;
          world.note(`${description}: ${errorCode === ErrorCode.NONE ? 'started' : errorCode}`);
        },
        (error: Error) => {
          if (error instanceof ClientError) world.note(`${description}: ${error.message}`);
          else world.fail(error);
        },
      );
  }

  close(): void {
    this.#admin.close();
  }
}
