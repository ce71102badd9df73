import type { Admin } from '../../../src/client/admin/admin.ts';
import { METADATA } from '../../../src/client/apis.ts';
import { Metadata } from '../../broker/helpers/apis.ts';
import { TestClient } from '../../broker/helpers/test-client.ts';
import { realPorts } from '../clients/real-ports.ts';
import { eventually } from '../wait.ts';
import type { ClusterNode } from './cluster-node.ts';

/** A Metadata version that Kafka 2.1 and all Odradek releases support. */
const METADATA_VERSION = 7;
const WAIT = { timeoutMs: 30_000, intervalMs: 50 };

/**
 * Waits until each broker lists all the given brokers in its Metadata response. A broker accepts requests
 * before it is unfenced and before the others learn about it, so creating a replicated topic earlier can
 * fail.
 */
export async function waitUntilBrokersVisible(brokers: readonly ClusterNode[]): Promise<void> {
  const { ports, close } = realPorts();
  const listedBrokers = async ({ spec }: ClusterNode): Promise<number[]> => {
    const client = new TestClient(ports.network, { host: spec.host, port: spec.port ?? 0 });
    try {
      await client.open();
      const request = { topics: [], allowAutoTopicCreation: false };
      return (await client.call(Metadata, METADATA_VERSION, request)).brokers.map(({ nodeId }) => nodeId);
    } finally {
      client.close();
    }
  };
  const listsAll = async (broker: ClusterNode): Promise<boolean> => {
    const ids = await listedBrokers(broker);
    return brokers.every(({ id }) => ids.includes(id));
  };
  try {
    await Promise.all(
      brokers.map((broker) =>
        eventually(`broker ${broker.id} lists all brokers`, () => listsAll(broker), WAIT),
      ),
    );
  } finally {
    await close();
  }
}

/**
 * Waits until each live broker lists the topics in its Metadata response. CreateTopics returns before all
 * brokers have replayed the creation, and some clients, such as kcat, exit if their topic is unknown.
 */
export async function waitUntilTopicsVisible(admin: Admin, names: readonly string[]): Promise<void> {
  const request = () => ({ topics: names.map((name) => ({ name })), allowAutoTopicCreation: false });
  for (const { nodeId } of (await admin.request(METADATA, request)).brokers) {
    const listsAll = async (): Promise<boolean> =>
      (await admin.request(METADATA, request, nodeId)).topics.every(
        ({ partitions }) => partitions.length > 0,
      );
    await eventually(`broker ${nodeId} lists ${names.join(', ')}`, listsAll, WAIT);
  }
}
