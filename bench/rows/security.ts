/**
 * Compares the cost of TLS with Apache Kafka, using the same keys and clients, and measures the overhead of
 * ACLs and quotas.
 */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BrokerProcess } from '../../test/harness/brokers/broker-process.ts';
import { findTool } from '../../test/harness/environment.ts';
import { PRODUCTION_JVM_FLAGS, prepareKafka } from '../../test/harness/brokers/kafka-broker.ts';
import type { KafkaTools } from '../../test/harness/brokers/kafka-tools.ts';
import { performanceClient } from '../../test/harness/clients/node-rdkafka.ts';
import { prepareOdradek } from '../../test/harness/brokers/odradek-broker.ts';
import { reservePorts } from '../../test/harness/system/port-reservation.ts';
import { run } from '../../test/harness/run.ts';
import { testCa, certificateFor } from '../../test/harness/security/tls.ts';
import { AclPattern, createAcls } from '../../src/client/admin/acls.ts';
import { Admin } from '../../src/client/admin/admin.ts';
import { alterClientQuotas } from '../../src/client/admin/client-quotas.ts';
import { createPorts } from '../../src/io/node/ports.ts';
import { AclOperation, ResourceType } from '../../src/security/authorizer.ts';
import { measureLoad, median, type Row, type Server, startBroker, withDirectory } from '../harness.ts';
import { provideKafka } from '../kafka-peer.ts';
import { PerformanceClient } from '../performance-client.ts';
import { batchOfSize, produceFrame } from '../requests.ts';
import { createTopic } from '../topics.ts';
import { servingCpuSeconds, warmUpBoth } from '../warm-up.ts';

const HOST = '127.0.0.1';
const RECORDS = 200_000;
const TLS_TARGETS = { cost: { atMost: 0.4 } };
const MAX_HANDSHAKE_WARM_UP_SECONDS = 60;
const HANDSHAKE_ROUNDS = 3;
const HANDSHAKE_SECONDS = 2;
const HANDSHAKE_CLIENTS = 4;
/** Pins the client's key exchange groups, because the system OpenSSL config may prefer a slow one. */
const OPENSSL_SETTINGS = `openssl_conf = all
[all]
ssl_conf = ssl
[ssl]
system_default = groups
[groups]
Groups = X25519:P-256
`;
/** Maximum ratio of CPU time with ACLs and quotas to CPU time without them. */
const MAX_OVERHEAD_RATIO = 1.05;

export async function securityRows(): Promise<Row[]> {
  return [...(await withDirectory(tlsRows)), ...(await withDirectory(aclAndQuotaRows))];
}

/** A broker with one TLS listener that does not require client certificates and one that does. */
interface TlsBroker {
  readonly process: BrokerProcess;
  readonly port: number;
  readonly mtlsPort: number;
}

async function tlsRows(directory: string): Promise<Row[]> {
  const [tools, program] = [await provideKafka(), await performanceClient()];
  const openssl = findTool('openssl') ?? 'openssl';
  const odradek = await prepareTlsOdradek(directory);
  const kafka = await prepareTlsKafka(tools, directory);
  const brokers = [odradek, kafka] as const;
  try {
    await Promise.all(brokers.map((broker) => broker.process.start()));
    const targetOf = ({ process, port }: TlsBroker) => ({ pid: process.pid, bootstrap: `${HOST}:${port}` });
    const client = new PerformanceClient({
      program,
      brokers: [targetOf(odradek), targetOf(kafka)],
      settings: [
        'security.protocol=ssl',
        `ssl.ca.location=${join(directory, 'authority.pem')}`,
        // The client encrypts each record separately, so Nagle's algorithm would stall it between records.
        'socket.nagle.disable=true',
      ],
      records: RECORDS,
    });
    await client.prepare();
    return [
      ...(await client.rows('produce', 'produce 1 KB records over TLS', TLS_TARGETS)),
      ...(await client.rows('consume', 'consume 1 KB records over TLS', TLS_TARGETS)),
      await handshakeRow(openssl, directory, brokers, false),
      await handshakeRow(openssl, directory, brokers, true),
    ];
  } finally {
    await Promise.all(brokers.map((broker) => broker.process.dispose()));
  }
}

/** Writes the keys and certificates, and returns the broker settings that refer to them. */
function tlsSettings(directory: string): Record<string, string> {
  const [node, client] = [certificateFor('node'), certificateFor('client')];
  writeFileSync(join(directory, 'authority.pem'), testCa.certificate);
  writeFileSync(join(directory, 'node.pem'), node.key + node.certificate);
  writeFileSync(join(directory, 'client.pem'), client.key + client.certificate);
  writeFileSync(join(directory, 'openssl.cnf'), OPENSSL_SETTINGS);
  return {
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': join(directory, 'node.pem'),
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': join(directory, 'authority.pem'),
    'listener.name.certified.ssl.client.auth': 'required',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,CERTIFIED:SSL',
    // Avoid segment rolls: the fsync of a rolled segment would disturb the measurement.
    'log.segment.bytes': '2147483647',
  };
}

function listeners(plain: number, port: number, mtlsPort: number): string {
  return `PLAINTEXT://${HOST}:${plain},SSL://${HOST}:${port},CERTIFIED://${HOST}:${mtlsPort}`;
}

async function prepareTlsOdradek(directory: string): Promise<TlsBroker> {
  const [plain = 0, port = 0, mtlsPort = 0] = await reservePorts(3);
  const settings = { ...tlsSettings(directory), listeners: listeners(plain, port, mtlsPort) };
  const { process } = await prepareOdradek(join(directory, 'odradek'), settings, plain);
  return { process, port, mtlsPort };
}

async function prepareTlsKafka(tools: KafkaTools, directory: string): Promise<TlsBroker> {
  const [port = 0, mtlsPort = 0] = await reservePorts(2);
  const settings = tlsSettings(directory);
  const kafka = await prepareKafka(tools, directory, settings, { flags: PRODUCTION_JVM_FLAGS });
  const brokerListeners = listeners(kafka.process.port, port, mtlsPort);
  // In a properties file the last value of a key wins.
  appendFileSync(
    kafka.propertiesFile,
    `listeners=${brokerListeners},CONTROLLER://${HOST}:${kafka.controllerPort}\nadvertised.listeners=${brokerListeners}\n`,
  );
  return { process: kafka.process, port, mtlsPort };
}

/** Measures full handshakes per second with several `openssl s_time` clients. */
async function handshakeRow(
  openssl: string,
  directory: string,
  [odradek, kafka]: readonly [TlsBroker, TlsBroker],
  isMutualTls: boolean,
): Promise<Row> {
  const measure = async ({ process, port, mtlsPort }: TlsBroker) => {
    const pathOf = (name: string) => join(directory, name);
    const client = isMutualTls ? ['-cert', pathOf('client.pem'), '-key', pathOf('client.pem')] : [];
    const connectArgs = [
      '-connect',
      `${HOST}:${isMutualTls ? mtlsPort : port}`,
      '-CAfile',
      pathOf('authority.pem'),
    ];
    const args = ['s_time', '-new', '-time', String(HANDSHAKE_SECONDS), ...connectArgs, ...client];
    const [before, startedMs] = [servingCpuSeconds(process.pid), performance.now()];
    const clients = Array.from({ length: HANDSHAKE_CLIENTS }, () =>
      run(openssl, args, { timeoutMs: 30_000, env: { OPENSSL_CONF: pathOf('openssl.cnf') } }),
    );
    let count = 0;
    for (const { stdout, stderr } of await Promise.all(clients)) {
      const match = /^(\d+) connections in \d+ real seconds/m.exec(stdout);
      if (match === null) throw new Error(`unexpected output from openssl s_time: ${stdout}${stderr}`);
      count += Number(match[1]);
    }
    const seconds = (performance.now() - startedMs) / 1000;
    return { rate: count / seconds, costMs: ((servingCpuSeconds(process.pid) - before) * 1000) / count };
  };
  const label = `full TLS handshakes, ${isMutualTls ? 'mutual TLS' : '2048-bit RSA key'}`;
  const withPid = (broker: TlsBroker) => ({ ...broker, pid: broker.process.pid });
  const note = await warmUpBoth(
    label,
    [withPid(odradek), withPid(kafka)],
    MAX_HANDSHAKE_WARM_UP_SECONDS,
    async (broker) => (await measure(broker)).costMs,
  );
  const rounds: Readonly<Record<'odradek' | 'kafka', { rate: number; costMs: number }>>[] = [];
  for (let round = 0; round < HANDSHAKE_ROUNDS; round++)
    rounds.push({ odradek: await measure(odradek), kafka: await measure(kafka) });
  const summarize = (side: 'odradek' | 'kafka') => {
    const [rate, costMs] = (['rate', 'costMs'] as const).map((name) =>
      median(rounds.map((round) => round[side][name])),
    );
    return `${rate?.toFixed(0)} per second (${costMs?.toFixed(2)} ms CPU each)`;
  };
  const ratio = median(rounds.map((round) => round.odradek.rate / round.kafka.rate));
  return {
    label: `${label}${note}`,
    measured: summarize('odradek'),
    reference: `Apache Kafka ${summarize('kafka')}`,
    ratio: `${ratio.toFixed(2)}×${ratio < 1 ? ' MISSED' : ''}`,
  };
}

const AUTHORIZER_FLAGS = [
  '--set',
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  '--set',
  'allow.everyone.if.no.acl.found=true',
];
/**
 * The CPU cost of identical nodes can differ by 7%, so the rounds are run on two nodes with ACLs and quotas
 * and two without.
 */
const OVERHEAD_ROUNDS = 12;
const OVERHEAD_WARM_UP_ROUNDS = 3;
const SHAPE = { connections: 64, depth: 5 };
/** Number of unrelated clients that each get an ACL and a quota. */
const OTHER_CLIENTS = 100;

/** Measures small Produce requests from a client that is subject to an ACL but to no quota. */
async function aclAndQuotaRows(directory: string): Promise<Row[]> {
  const start = async (name: string, settings: readonly string[]): Promise<Server> =>
    await startBroker(join(directory, name), settings);
  const plain: Server[] = [];
  const secured: Server[] = [];
  try {
    for (const name of ['1', '2']) {
      plain.push(await start(`plain-${name}`, []));
      secured.push(await start(`ruled-${name}`, AUTHORIZER_FLAGS));
    }
    const nodes = [...plain, ...secured];
    for (const node of nodes) await createTopic(node, 'small', 1);
    for (const node of nodes) await addAclsAndQuotas(node, secured.includes(node));
    const { batch } = batchOfSize(200, 200);
    const load = { ...SHAPE, frames: [produceFrame('small', 0, batch)], seconds: 1 };
    const costs = new Map<Server, number[]>(nodes.map((node) => [node, []]));
    // Negative rounds are warm-up and are not recorded.
    for (let round = -OVERHEAD_WARM_UP_ROUNDS; round < OVERHEAD_ROUNDS; round++)
      for (const node of round % 2 === 0 ? nodes : nodes.toReversed()) {
        const { cpuSeconds: seconds, responses } = await measureLoad(node, load);
        if (round >= 0) costs.get(node)?.push((seconds / responses) * 1e6);
      }
    const costOf = (side: readonly Server[]): number =>
      side.reduce((sum, node) => sum + median(costs.get(node) ?? []), 0) / side.length;
    const [securedCost, plainCost] = [costOf(secured), costOf(plain)];
    const ratio = securedCost / plainCost;
    return [
      {
        label: 'produce one record, with ACLs and quotas',
        measured: `${securedCost.toFixed(2)} µs CPU`,
        reference: `without them ${plainCost.toFixed(2)} µs CPU`,
        ratio: `${ratio.toFixed(2)}×${ratio > MAX_OVERHEAD_RATIO ? ' MISSED' : ''}`,
      },
    ];
  } finally {
    for (const node of [...plain, ...secured]) await node.stop();
  }
}

/**
 * Adds ACLs and quotas. A node without an authorizer (`isSecured` is false) rejects the ACLs, and its quotas
 * are removed again. Such a node is still sent the requests, because V8 optimizes two nodes alike only if
 * they have handled the same request types.
 */
async function addAclsAndQuotas(broker: Server, isSecured: boolean): Promise<void> {
  const ports = createPorts();
  const admin = new Admin(ports, { bootstrap: [`${HOST}:${broker.port}`] });
  const acl = {
    resourceType: ResourceType.TOPIC,
    patternType: AclPattern.LITERAL,
    host: '*',
    operation: AclOperation.WRITE,
    permission: 'allow',
  } as const;
  const others = Array.from({ length: OTHER_CLIENTS }, (_, i) => `other-${i}`);
  try {
    const errors = await createAcls(admin, [
      { ...acl, resourceName: 'small', principal: 'User:ANONYMOUS' },
      ...others.map((name) => ({ ...acl, resourceName: name, principal: `User:${name}` })),
    ]);
    for (const error of errors) if (error !== null && isSecured) throw error;
    const quotas = { producer_byte_rate: 1e6, request_percentage: 50 };
    const none = { producer_byte_rate: null, request_percentage: null };
    for (const name of others) {
      await alterClientQuotas(admin, { 'client-id': name }, quotas);
      if (!isSecured) await alterClientQuotas(admin, { 'client-id': name }, none);
    }
  } finally {
    admin.close();
    await new Promise<void>((done) => ports.network.shutdown(done));
    await new Promise<void>((done) => ports.disk.close(done));
  }
}
