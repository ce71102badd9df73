import type { ErrorCode } from '../../base/errors.ts';
import { limitRepeats } from '../../base/repeat-limiter.ts';
import type { Random } from '../../base/random.ts';
import type { Steps } from '../../base/steps.ts';
import type { Services } from '../../broker/api/services.ts';
import { createInternalTopic, type NewTopicSettings } from '../../broker/cluster/topic-creation.ts';
import type { GroupCoordinator } from '../../broker/coordinators/group-coordinator.ts';
import { ShareCoordinator } from '../../broker/coordinators/share-coordinator.ts';
import { ShareStateClient } from '../../broker/coordinators/share-state-client.ts';
import { shareStateTopicSettings } from '../../broker/coordinators/state-topics.ts';
import { DeadLetterWriter } from '../../broker/share/dead-letter-writer.ts';
import { ShareCounters } from '../../broker/share/share-counters.ts';
import { SharePartitions } from '../../broker/share/share-partitions.ts';
import type { HighWatermarkQuery, ShareServices } from '../../broker/share/share-services.ts';
import { ShareSessions } from '../../broker/share/share-sessions.ts';
import { ShareSettingsCache } from '../../broker/share/share-settings.ts';
import { StateChangeSender } from '../../broker/share/state-change-sender.ts';
import type { PeerAddress, PeerConnections } from '../../client/connection/peer-connections.ts';
import { OffsetLookup } from '../metrics/lag/offset-lookup.ts';
import type { NodeContext } from '../node-context.ts';

export interface ShareGroupOptions {
  readonly groups: GroupCoordinator;
  readonly random: Random;
  readonly addressOf: (brokerId: number) => PeerAddress | null;
  readonly connect: (purpose: string) => PeerConnections;
}

/** Time for the network, in addition to the share coordinator's write timeout. */
const REQUEST_MARGIN_MS = 2000;
const WARNING_LIMIT = { maxPerInterval: 1, intervalMs: 60_000 };

/**
 * A broker's parts of share groups: the share coordinator, the share partitions that it leads, and sessions.
 */
export class ShareGroupServices implements ShareServices {
  readonly counters = new ShareCounters();
  readonly settings: ShareSettingsCache;
  readonly coordinator: ShareCoordinator;
  readonly changes: StateChangeSender;
  readonly partitions: SharePartitions;
  readonly sessions: ShareSessions;
  readonly #stateClient: ShareStateClient;
  readonly #deadLetters: DeadLetterWriter;
  readonly #lookupConnections: PeerConnections;
  readonly #lookup: OffsetLookup;

  constructor(
    { config, ports }: NodeContext,
    services: Services,
    { groups, random, addressOf, connect }: ShareGroupOptions,
  ) {
    const { clock, compute } = ports;
    const { counters } = this;
    const settings = new ShareSettingsCache(config, services.metadataCache);
    const coordinator = new ShareCoordinator(services, { config, compute, random });
    // Topic creation is retried until enough brokers have registered.
    const { logger } = limitRepeats(services.logger, {
      ...WARNING_LIMIT,
      monotonicMs: () => clock.monotonicMs(),
    });
    const createTopic = (topic: NewTopicSettings, done: (rejection: ErrorCode) => void): void =>
      createInternalTopic({ ...services, logger }, topic, done);
    const stateClient = new ShareStateClient({
      ...services,
      coordinator,
      addressOf,
      connections: connect('share-state'),
      requestTimeoutMs: config.get('share.coordinator.write.timeout.ms') + REQUEST_MARGIN_MS,
      createTopic: (done) => createTopic(shareStateTopicSettings(config), done),
    });
    const deadLetters = new DeadLetterWriter({
      ...services,
      compute,
      settings,
      counters,
      addressOf,
      createTopic,
      connections: connect('share-dead-letters'),
    });
    this.settings = settings;
    this.coordinator = coordinator;
    this.changes = new StateChangeSender(clock, groups, stateClient);
    this.partitions = new SharePartitions({
      ...services,
      compute,
      settings,
      stateClient,
      deadLetters,
      counters,
    });
    this.sessions = new ShareSessions(
      config.get('group.share.max.share.sessions'),
      this.partitions,
      services.memory.sessions,
    );
    this.#stateClient = stateClient;
    this.#deadLetters = deadLetters;
    this.#lookupConnections = connect('share-lag');
    this.#lookup = new OffsetLookup({
      ...services,
      addressOf,
      connections: this.#lookupConnections,
      localReplica: (topic, partition) => services.partitions.find(topic, partition),
    });
  }

  findHighWatermarks(queries: readonly HighWatermarkQuery[]): Steps<void> {
    return this.#lookup.findBounds(queries);
  }

  close(): void {
    this.partitions.close();
    this.#stateClient.close();
    this.coordinator.close();
    this.#deadLetters.close();
    this.#lookupConnections.close();
  }
}
