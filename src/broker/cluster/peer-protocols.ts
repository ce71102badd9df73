import { API_VERSIONS, CLIENT_VERSION } from '../../client/apis.ts';
import { ClientError } from '../../client/client-error.ts';
import type { PeerAddress, PeerConnections } from '../../client/connection/peer-connections.ts';
import type { BrokerRegistration } from '../../metadata/cluster/broker-registration.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import type { MetadataCache } from './metadata-cache.ts';

/** The highest `metadata.version` of both Kafka 4.2 and the last release without share and streams groups. */
const AMBIGUOUS_METADATA_VERSION = 29;
const PROBE = { clientSoftwareName: 'odradek', clientSoftwareVersion: CLIENT_VERSION };
const PROBE_OPTIONS = { maxVersion: 3 };
const HEARTBEAT_KEYS = {
  share: ApiKey.SHARE_GROUP_HEARTBEAT,
  streams: ApiKey.STREAMS_GROUP_HEARTBEAT,
} as const;

interface Probe {
  readonly brokerEpoch: number;
  /** Null until the broker has responded. */
  apiKeys: ReadonlySet<number> | null;
}

/**
 * Keeps share groups and streams groups from starting during a rolling upgrade, when their coordinator could
 * move to a broker that does not serve them. Feature levels cannot tell, because release 0.2.0 finalizes
 * `share.version` and `streams.version` too. Brokers that may run it are asked for their ApiVersions, on
 * first use and once per registration.
 */
export class PeerProtocols {
  readonly #metadataCache: MetadataCache;
  readonly #connections: PeerConnections;
  readonly #addressOf: (brokerId: number) => PeerAddress | null;
  readonly #probes = new Map<number, Probe>();

  constructor(
    metadataCache: MetadataCache,
    connections: PeerConnections,
    addressOf: (brokerId: number) => PeerAddress | null,
  ) {
    this.#metadataCache = metadataCache;
    this.#connections = connections;
    this.#addressOf = addressOf;
  }

  /** Returns null if every active broker serves this type of group, and otherwise a reason to retry later. */
  check(type: keyof typeof HEARTBEAT_KEYS): string | null {
    const { cluster } = this.#metadataCache.image;
    for (const id of this.#probes.keys()) if (!cluster.broker(id)) this.#probes.delete(id);
    let reason: string | null = null;
    for (const broker of cluster.brokers.values()) {
      if (broker.fenced || !mayBeOld(broker)) continue;
      const apiKeys = this.#apiKeysOf(broker);
      if (apiKeys === null) reason ??= `Checking whether broker ${broker.id} supports ${type} groups.`;
      else if (!apiKeys.has(HEARTBEAT_KEYS[type]))
        reason = `Broker ${broker.id} must be upgraded before ${type} groups can be used.`;
    }
    return reason;
  }

  close(): void {
    this.#connections.close();
  }

  #apiKeysOf({ id, epoch }: BrokerRegistration): Probe['apiKeys'] {
    const known = this.#probes.get(id);
    if (known?.brokerEpoch === epoch) return known.apiKeys;
    const address = this.#addressOf(id);
    if (address === null) return null;
    const probe: Probe = { brokerEpoch: epoch, apiKeys: null };
    this.#probes.set(id, probe);
    this.#connections.send(address, API_VERSIONS, PROBE, PROBE_OPTIONS, (response) => {
      if (this.#probes.get(id) !== probe) return;
      if (response instanceof ClientError) this.#probes.delete(id);
      else probe.apiKeys = new Set(response.apiKeys.map(({ apiKey }) => apiKey));
      this.#connections.disconnect(address);
    });
    return null;
  }
}

function mayBeOld({ features }: BrokerRegistration): boolean {
  return !features.some(
    ({ name, maxSupportedVersion }) =>
      name === 'metadata.version' && maxSupportedVersion > AMBIGUOUS_METADATA_VERSION,
  );
}
