/** Creates benchmark topics with the built-in client and fills them with the load generator. */
import { readdirSync } from 'node:fs';
import { Admin } from '../src/client/admin/admin.ts';
import type { ClientPorts } from '../src/client/cluster.ts';
import { createPorts } from '../src/io/node/ports.ts';
import type { Uuid } from '../src/base/uuid.ts';
import { eventually } from '../test/harness/wait.ts';
import { runLoad, type Server } from './harness.ts';
import { batchOfSize, produceFrame } from './requests.ts';

/** Creates a topic and returns its ID. */
export async function createTopic(
  broker: Pick<Server, 'port'>,
  name: string,
  numPartitions: number,
  configs: Readonly<Record<string, string>> = {},
): Promise<Uuid> {
  const topic = { name, numPartitions, replicationFactor: 1, configs };
  const [outcome] = await withAdmin(broker, (admin) => admin.createTopics([topic]));
  if (outcome === undefined || outcome.error !== null)
    throw outcome?.error ?? new Error('the CreateTopics response does not include the topic');
  return outcome.topicId;
}

/** Deletes a topic and waits until its files have been removed from the log directory. */
export async function deleteTopic(
  broker: Pick<Server, 'port'>,
  name: string,
  directory: string,
): Promise<void> {
  const [outcome] = await withAdmin(broker, (admin) => admin.deleteTopics([name]));
  if (outcome?.error) throw outcome.error;
  const isRemoved = (): boolean => !readdirSync(directory).some((entry) => entry.startsWith(`${name}-`));
  await eventually(`the files of ${name} are removed`, isRemoved, { timeoutMs: 30_000 });
}

export async function withAdmin<T>(
  broker: Pick<Server, 'port'>,
  use: (admin: Admin, ports: ClientPorts) => Promise<T>,
): Promise<T> {
  const ports = createPorts();
  const admin = new Admin(ports, { bootstrap: [`127.0.0.1:${broker.port}`] });
  try {
    return await use(admin, ports);
  } finally {
    admin.close();
    await new Promise<void>((done) => ports.network.shutdown(done));
    await new Promise<void>((done) => ports.disk.close(done));
  }
}

/**
 * Produces `totalBytes`, rounded up to whole batches of `batchBytes`, to partition 0. Returns the number of
 * records per batch.
 */
export async function fillTopic(
  broker: Pick<Server, 'port'>,
  topic: string,
  batchBytes: number,
  totalBytes: number,
): Promise<number> {
  const { batch, records } = batchOfSize(batchBytes, 1024);
  const responses = Math.ceil(totalBytes / batchBytes);
  const report = await runLoad(broker.port, {
    frames: [produceFrame(topic, 0, batch)],
    connections: 1,
    depth: 4,
    seconds: 60,
    responses,
  });
  if (report.responses !== responses)
    throw new Error(`only ${report.responses} of ${responses} batches were acknowledged`);
  return records;
}
