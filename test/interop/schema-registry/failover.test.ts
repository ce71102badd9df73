/** The schema registry's writer fencing, on three real nodes under faults and on Apache Kafka. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { alterConfigs, ConfigOperation, ResourceType } from '../../../src/client/admin/configs.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { defineCall } from '../../../src/client/apis.ts';
import {
  DescribeProducersRequest,
  DescribeProducersResponse,
} from '../../../src/protocol/messages/describe-producers.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import {
  avroRecord,
  RegistryApi,
  type SchemaJson,
  startTestRegistry,
} from '../../harness/gateway/registry.ts';
import {
  ACL_SETTINGS,
  checkAuthorization,
  registerConcurrently,
} from '../../harness/gateway/registry-scenarios.ts';
import { freePort, temporaryDirectory } from '../../harness/temporary.ts';
import { eventually, sleep } from '../../harness/wait.ts';

const DESCRIBE_PRODUCERS = defineCall(DescribeProducersRequest, DescribeProducersResponse);
const NODE_IDS = [1, 2, 3];
const CLIENTS_PER_NODE = 3;
const SUBJECT_COUNT = 4;
/** How many registrations each running node must acknowledge before the next fault. */
const PROGRESS = 20;
const WAIT = { timeoutMs: 30_000 };

type Registered = Pick<SchemaJson, 'subject' | 'version' | 'id' | 'schema'>;

/** Registers distinct schemas through every node until it is stopped. */
class Load {
  readonly acknowledged: Registered[] = [];
  readonly #counts = new Map<number, number>();
  readonly #clients: Promise<void>[];
  #nextSchema = 0;
  #isStopped = false;

  constructor(urls: ReadonlyMap<number, string>) {
    this.#clients = [...urls].flatMap(([node, url]) =>
      Array.from({ length: CLIENTS_PER_NODE }, () => this.#run(node, url)),
    );
  }

  async progressOn(nodes: readonly number[]): Promise<void> {
    const before = new Map(this.#counts);
    const hasProgressed = (node: number): boolean =>
      (this.#counts.get(node) ?? 0) >= (before.get(node) ?? 0) + PROGRESS;
    await eventually(
      `nodes ${nodes.join()} acknowledge registrations`,
      () => nodes.every(hasProgressed),
      WAIT,
    );
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }

  async #run(node: number, url: string): Promise<void> {
    while (!this.#isStopped) {
      const number = this.#nextSchema++;
      const subject = `subject-${number % SUBJECT_COUNT}`;
      const schema = avroRecord('R', `f${number}?`);
      const init = {
        method: 'POST',
        headers: { 'Content-Type': 'application/json' },
        body: JSON.stringify({ schema }),
      };
      // A killed node fails its requests, which may or may not have been committed.
      const result = await fetch(`${url}/subjects/${subject}/versions`, init)
        .then(async (response) => (response.ok ? ((await response.json()) as SchemaJson) : null))
        .catch(() => null);
      if (result === null) await sleep(100);
      else {
        this.acknowledged.push({ subject, version: result.version, id: result.id, schema });
        this.#counts.set(node, (this.#counts.get(node) ?? 0) + 1);
      }
    }
  }
}

test('concurrent registrations on three nodes survive kills and pauses', { timeout: 300_000 }, async (t) => {
  const ports = new Map<number, number>();
  for (const id of NODE_IDS) ports.set(id, await freePort());
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    nodes: [...ports].map(([id, port]) => ({
      id,
      roles: 'broker,controller',
      program: ODRADEK_NODE,
      settings: { 'odradek.schema.registry.enable': 'true', 'odradek.schema.registry.port': String(port) },
    })),
    settings: { 'broker.heartbeat.interval.ms': '250', 'broker.session.timeout.ms': '2000' },
  });
  const real = realPorts();
  const admin = new Admin(real.ports, { bootstrap: cluster.bootstrap.split(',') });
  const urls = new Map([...ports].map(([id, port]) => [id, `http://127.0.0.1:${port}`]));
  const load = new Load(urls);
  t.after(async () => {
    admin.close();
    await Promise.all([load.stop(), real.close()]);
  });

  for (const fault of ['kill the leader', 'pause the leader', 'kill a follower', 'pause a follower']) {
    await load.progressOn(NODE_IDS);
    const inSync = async (): Promise<number | undefined> => {
      const partition = (await admin.describeTopics(['_schemas']))[0]?.partitions[0];
      return partition?.isr.length === NODE_IDS.length ? partition.leader : undefined;
    };
    const leader = await eventually('all three replicas are in sync', inSync, WAIT);
    // Every node has writes in flight, so each fault also hits a writer.
    const victim = fault.endsWith('leader') ? leader : (leader % NODE_IDS.length) + 1;
    const { process } = cluster.node(victim);
    if (fault.startsWith('kill')) await process.kill();
    else process.signal('SIGSTOP');
    await load.progressOn(NODE_IDS.filter((id) => id !== victim));
    if (fault.startsWith('kill')) await process.start();
    else process.signal('SIGCONT');
  }
  await load.progressOn(NODE_IDS);
  await load.stop();

  const { acknowledged } = load;
  t.diagnostic(`${acknowledged.length} registrations were acknowledged`);
  assert.equal(
    new Set(acknowledged.map(({ id }) => id)).size,
    acknowledged.length,
    'an ID was assigned twice',
  );
  for (const url of urls.values()) {
    const stored = await new RegistryApi((path, init) => fetch(url + path, init)).ok<SchemaJson[]>(
      'GET /schemas',
    );
    const byId = new Map(
      stored.map(({ subject, version, id, schema }) => [id, { subject, version, id, schema }]),
    );
    for (const entry of acknowledged) assert.deepEqual(byId.get(entry.id), entry);
    assert.equal(byId.size, stored.length, 'an ID has two schemas');
    assert.equal(
      new Set(stored.map(({ schema }) => schema)).size,
      stored.length,
      'a write was applied twice',
    );
    for (const versions of Map.groupBy(stored, ({ subject }) => subject).values())
      assert.ok(
        versions.every(({ version }, i) => version === i + 1),
        'the versions have a gap',
      );
  }
});

test('fencing and authorization work on Apache Kafka', { timeout: 300_000 }, async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('registry-kafka');
  const saslPort = await freePort();
  const settings = { ...ACL_SETTINGS, 'producer.id.expiration.check.interval.ms': '100' };
  const { process } = await prepareKafka(tools, directory.path, settings, { saslPort });
  t.after(() => process.kill().then(directory.remove));
  await process.start();

  const instances = NODE_IDS.map(() => startTestRegistry(t, process.bootstrap).api);
  await registerConcurrently(instances);
  const secured = startTestRegistry(t, process.bootstrap, { topic: 'secured' });
  await checkAuthorization(secured, `127.0.0.1:${saslPort}`);

  // An idle registry's producer state expires, after which the broker must accept its next sequence number.
  const { admin } = secured;
  const expiration = { name: 'producer.id.expiration.ms', operation: ConfigOperation.SET, value: '1' };
  await alterConfigs(admin, [{ type: ResourceType.BROKER, name: '' }], [expiration]);
  const hasExpired = async (): Promise<boolean> => {
    const topics = [{ name: '_schemas', partitionIndexes: [0] }];
    const response = await admin.request(DESCRIBE_PRODUCERS, () => ({ topics }));
    return response.topics[0]?.partitions[0]?.activeProducers.length === 0;
  };
  await eventually('the producer state expires', hasExpired, WAIT);
  assert.equal(await instances[0]?.code('PUT /config', { compatibility: 'FULL' }), 0);
});
