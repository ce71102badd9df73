import { ErrorCode } from '../../src/base/errors.ts';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import { CREATE_TOPICS, DELETE_TOPICS, METADATA, PRODUCE } from '../../src/client/apis.ts';
import type { Call } from '../../src/client/call.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { PeerConnections } from '../../src/client/connection/peer-connections.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { Violation } from '../checkers/checker.ts';
import { BROKER_PORT } from '../cluster/cluster-node.ts';
import { clientSecurityFor } from '../cluster/cluster-security.ts';
import type { ClientHost } from './client-host.ts';

const TIMEOUT_MS = 2_000;
/** The last version of each API that addresses topics by name. */
const MAX_PRODUCE_VERSION_BY_NAME = 12;
const MAX_DELETE_TOPICS_VERSION_BY_NAME = 5;

/**
 * A user without ACLs. Every broker must deny its requests, even one that is starting up or has stale
 * metadata.
 */
export class Intruder {
  readonly #host: ClientHost;
  readonly #brokers: readonly string[];
  readonly #peerConnections: PeerConnections;

  constructor(host: ClientHost, brokers: readonly string[]) {
    this.#host = host;
    this.#brokers = brokers;
    this.#peerConnections = new PeerConnections({
      ...host.ports,
      ...host.options,
      security: clientSecurityFor('intruder'),
    });
  }

  /**
   * Sends a random request to a random broker. Produce, Metadata and DeleteTopics requests target the topic
   * `name`; CreateTopics uses a new name.
   */
  attempt(name: string): void {
    const { random, ports } = this.#host;
    const timeoutMs = TIMEOUT_MS;
    switch (random.pick(['produce', 'describe', 'create', 'delete'] as const)) {
      case 'produce': {
        const records = buildBatch({ records: [{ key: null, value: null, timestampMs: 0 }] }, ports.compute);
        const topicData = [{ name, partitionData: [{ index: 0, records }] }];
        const request = { transactionalId: null, acks: 1, timeoutMs, topicData };
        return this.#send(
          PRODUCE,
          request,
          (response) => response.responses[0]?.partitionResponses,
          MAX_PRODUCE_VERSION_BY_NAME,
        );
      }
      case 'describe': {
        const request = { topics: [{ topicId: ZERO_UUID, name }], allowAutoTopicCreation: true };
        return this.#send(METADATA, request, (response) => response.topics);
      }
      case 'create': {
        const topic = {
          name: 'intruded',
          numPartitions: 1,
          replicationFactor: 1,
          assignments: [],
          configs: [],
        };
        return this.#send(
          CREATE_TOPICS,
          { topics: [topic], timeoutMs, validateOnly: false },
          (response) => response.topics,
        );
      }
      case 'delete': {
        const request = { topics: [], topicNames: [name], timeoutMs };
        return this.#send(
          DELETE_TOPICS,
          request,
          (response) => response.responses,
          MAX_DELETE_TOPICS_VERSION_BY_NAME,
        );
      }
    }
  }

  #send<Request, Response>(
    call: Call<Request, Response>,
    request: Request,
    resultsOf: (response: Response) => readonly { readonly errorCode: number }[] | undefined,
    maxVersion = call.maxVersion,
  ): void {
    const { world, random } = this.#host;
    const address = { host: random.pick(this.#brokers), port: BROKER_PORT };
    this.#peerConnections.send(address, call, request, { timeoutMs: TIMEOUT_MS, maxVersion }, (outcome) => {
      if (outcome instanceof ClientError) return;
      if (resultsOf(outcome)?.some(({ errorCode }) => errorCode === ErrorCode.NONE) === true)
        world.fail(
          new Violation(
            'a user without ACLs is denied',
            `${address.host} allowed an unauthorized ${call.name} request`,
          ),
        );
    });
  }
}
