/** Adapters for third-party clients that authenticate to a listener, produce lines and consume them again. */
import {
  Consumer,
  MessagesStreamModes,
  Producer,
  type SASLMechanismValue,
  stringDeserializers,
} from '@platformatic/kafka';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Kafka, logLevel, type SASLOptions } from 'kafkajs';
import '../clients/kafkajs-stop.ts';
import { CACHE_DIRECTORY } from '../environment.ts';
import { provideFranzGo } from './franz-go-build.ts';
import type { KafkaTools } from '../brokers/kafka-tools.ts';
import { run, type RunOptions, type RunResult } from '../run.ts';
import { eventually } from '../wait.ts';

/** Authentication methods. A client certificate is presented during the TLS handshake. */
export const AUTH_METHODS = [
  'PLAIN',
  'SCRAM-SHA-256',
  'SCRAM-SHA-512',
  'OAUTHBEARER',
  'delegation token',
  'client certificate',
] as const;
export type AuthMethod = (typeof AUTH_METHODS)[number];

/** Connection details and credentials for a client. */
export interface AuthOptions {
  readonly method: AuthMethod;
  readonly bootstrap: string;
  /** CA certificate file, or null without TLS. */
  readonly caFile: string | null;
  /** User name or delegation token ID. Empty for a client certificate. */
  readonly user: string;
  /** Password, delegation token HMAC or OAUTHBEARER scope. Empty for a client certificate. */
  readonly password: string;
  /** PEM file with the client's key and certificate, if any. */
  readonly clientPemFile: string | null;
}

export interface AuthClient {
  readonly name: string;
  readonly methods: readonly AuthMethod[];
  /** Produces the lines to a new topic and returns what it consumes from it. */
  roundTrip(auth: AuthOptions, topic: string, lines: readonly string[]): Promise<string[]>;
  /** Attempts an authentication that must fail and returns the error text that the user sees. */
  rejectionMessage(auth: AuthOptions): Promise<string>;
}

const TIMEOUT_MS = 30_000;
const RUN_OPTIONS = { timeoutMs: TIMEOUT_MS };
const WITHOUT_DELEGATION_TOKEN = AUTH_METHODS.filter((method) => method !== 'delegation token');
/** Delegation tokens authenticate with SCRAM. */
const TOKEN_MECHANISM = 'SCRAM-SHA-512';

function mechanismOf({ method }: AuthOptions): string | null {
  if (method === 'client certificate') return null;
  return method === 'delegation token' ? TOKEN_MECHANISM : method;
}

function linesOf(output: string): string[] {
  return output.split('\n').slice(0, -1);
}

/**
 * Runs `work`, closes the client, and returns the messages of the resulting error and all its causes.
 * @throws Error if `work` succeeds.
 */
async function failureMessage(client: { close: () => Promise<unknown> }, work: () => Promise<unknown>) {
  try {
    await work();
  } catch (error) {
    return messagesIn(error).join(': ');
  } finally {
    await client.close();
  }
  throw new Error('authentication succeeded unexpectedly');
}

function messagesIn(error: unknown): string[] {
  if (!(error instanceof Error)) return [];
  const inner = error instanceof AggregateError ? error.errors : [];
  return [error.message, ...[error.cause, ...inner].flatMap(messagesIn)];
}

function librdkafkaProperties(auth: AuthOptions): Record<string, string> {
  const { caFile, bootstrap, clientPemFile, method, user, password } = auth;
  const mechanism = mechanismOf(auth);
  const protocol = `${mechanism === null ? '' : 'sasl_'}${caFile === null ? 'plaintext' : 'ssl'}`;
  const properties: Record<string, string> = {
    'bootstrap.servers': bootstrap,
    'security.protocol': protocol,
    ...(caFile === null ? {} : { 'ssl.ca.location': caFile }),
    ...(clientPemFile === null
      ? {}
      : { 'ssl.certificate.location': clientPemFile, 'ssl.key.location': clientPemFile }),
  };
  if (mechanism === null) return properties;
  const credentials =
    method === 'OAUTHBEARER'
      ? {
          'enable.sasl.oauthbearer.unsecure.jwt': 'true',
          'sasl.oauthbearer.config': `principal=${user} scope=${password}`,
        }
      : { 'sasl.username': user, 'sasl.password': password };
  return { ...properties, 'sasl.mechanism': mechanism, ...credentials };
}

/** kcat with the system's librdkafka. Versions before 2.6.1 repeat the SCRAM nonce and are rejected. */
export async function kcatClient(program: string): Promise<AuthClient> {
  const { stdout } = await run(program, ['-V'], RUN_OPTIONS);
  const [, ...version] = /librdkafka (\d+)\.(\d+)\.(\d+)/.exec(stdout) ?? [];
  const [major = 0, minor = 0, patch = 0] = version.map(Number);
  const hasScram = major * 10_000 + minor * 100 + patch >= 20_601;
  const flags = (auth: AuthOptions): string[] =>
    Object.entries(librdkafkaProperties(auth)).flatMap(([name, value]) => ['-X', `${name}=${value}`]);
  return {
    name: 'kcat',
    methods: WITHOUT_DELEGATION_TOKEN.filter((method) => hasScram || !method.startsWith('SCRAM')),
    async roundTrip(auth, topic, lines) {
      const options = { ...RUN_OPTIONS, input: `${lines.join('\n')}\n` };
      await run(program, [...flags(auth), '-P', '-t', topic], options);
      const read = await run(program, [...flags(auth), '-C', '-t', topic, '-e', '-q'], RUN_OPTIONS);
      return linesOf(read.stdout);
    },
    async rejectionMessage(auth) {
      const options = { ...RUN_OPTIONS, expectCodes: [1] };
      return (await run(program, [...flags(auth), '-L', '-m', '1'], options)).stderr;
    },
  };
}

/**
 * confluent-kafka for Python, which bundles a newer librdkafka. Null until `npm run test:third-party` has
 * installed it.
 */
export function confluentClient(): AuthClient | null {
  const [found] = globSync(join(CACHE_DIRECTORY, 'confluent-kafka-*', '.complete'))
    .sort()
    .reverse();
  if (found === undefined) return null;
  const python = join(dirname(found), 'venv', 'bin', 'python');
  const args = (topic: string, auth: AuthOptions): string[] => [
    join(import.meta.dirname, 'confluent-auth.py'),
    topic,
    JSON.stringify(librdkafkaProperties(auth)),
  ];
  return programClient('confluent-kafka', WITHOUT_DELEGATION_TOKEN, (auth, topic) => [
    python,
    ...args(topic ?? '', auth),
  ]);
}

/** Apache Kafka's console tools, each run in a separate JVM. */
export function javaClient(tools: KafkaTools, directory: string): AuthClient {
  const config = (auth: AuthOptions): string => {
    const { caFile, clientPemFile } = auth;
    const mechanism = mechanismOf(auth);
    const properties = {
      'security.protocol': `${mechanism === null ? '' : 'SASL_'}${caFile === null ? 'PLAINTEXT' : 'SSL'}`,
      ...(caFile === null ? {} : { 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': caFile }),
      ...(clientPemFile === null
        ? {}
        : { 'ssl.keystore.type': 'PEM', 'ssl.keystore.location': clientPemFile }),
      ...(mechanism === null ? {} : { 'sasl.mechanism': mechanism, 'sasl.jaas.config': jaasOf(auth) }),
    };
    const path = join(directory, 'java.properties');
    const lines = Object.entries(properties).map((pair) => `${pair.join('=')}\n`);
    writeFileSync(path, lines.join(''));
    return path;
  };
  return {
    name: 'Java',
    methods: AUTH_METHODS,
    async roundTrip(auth, topic, lines) {
      const common = [
        '--bootstrap-server',
        auth.bootstrap,
        '--topic',
        topic,
        '--command-config',
        config(auth),
      ];
      const options = { ...RUN_OPTIONS, input: `${lines.join('\n')}\n` };
      await tools.run('org.apache.kafka.tools.ConsoleProducer', common, options);
      const rangeArgs = ['--partition', '0', '--offset', 'earliest', '--max-messages', String(lines.length)];
      const consumer = 'org.apache.kafka.tools.consumer.ConsoleConsumer';
      return linesOf((await tools.run(consumer, [...common, ...rangeArgs], RUN_OPTIONS)).stdout);
    },
    async rejectionMessage(auth) {
      const args = ['--bootstrap-server', auth.bootstrap, '--command-config', config(auth), '--list'];
      const options = { ...RUN_OPTIONS, expectCodes: [1] };
      const { stdout, stderr } = await tools.run('org.apache.kafka.tools.TopicCommand', args, options);
      return stdout + stderr;
    },
  };
}

function jaasOf({ method, user, password }: AuthOptions): string {
  const security = 'org.apache.kafka.common.security';
  if (method === 'OAUTHBEARER')
    return `${security}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="${user}" unsecuredLoginStringClaim_scope="${password}";`;
  const module = method === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule';
  const token = method === 'delegation token' ? ' tokenauth="true"' : '';
  return `${security}.${module} required username="${user}" password="${password}"${token};`;
}

/** Returns an unsigned JWT like those that librdkafka and the Java client generate. */
function bearerToken({ user, password }: AuthOptions): string {
  const now = Math.floor(Date.now() / 1000);
  const claims = { sub: user, scope: password, iat: now, exp: now + 3600 };
  const encoded = (fields: object) => Buffer.from(JSON.stringify(fields)).toString('base64url');
  return `${encoded({ alg: 'none' })}.${encoded(claims)}.`;
}

/** Returns Node's TLS options, which both Node clients accept. */
function nodeTls({ caFile, clientPemFile }: AuthOptions) {
  if (caFile === null) return null;
  const pem = clientPemFile === null ? undefined : readFileSync(clientPemFile);
  return { ca: readFileSync(caFile), ...(pem === undefined ? {} : { key: pem, cert: pem }) };
}

/** kafkajs, in this process. */
export const KAFKAJS: AuthClient = {
  name: 'kafkajs',
  methods: WITHOUT_DELEGATION_TOKEN,
  async roundTrip(auth, topic, lines) {
    const kafka = kafkajsOf(auth);
    const producer = kafka.producer();
    await producer.connect();
    await producer.send({ topic, messages: lines.map((value) => ({ value })) });
    await producer.disconnect();
    const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 });
    const read: string[] = [];
    try {
      await consumer.connect();
      await consumer.subscribe({ topic, fromBeginning: true });
      await consumer.run({ eachMessage: async ({ message }) => void read.push(String(message.value)) });
      await eventually('kafkajs consumes all lines', () => read.length >= lines.length, {
        ...RUN_OPTIONS,
        intervalMs: 10,
      });
    } finally {
      await consumer.disconnect();
    }
    return read;
  },
  async rejectionMessage(auth) {
    const admin = kafkajsOf(auth).admin();
    return await failureMessage({ close: () => admin.disconnect() }, async () => {
      await admin.connect();
      // kafkajs ignores an OAUTHBEARER error during connect, so only a request reveals the failure.
      await admin.listTopics();
    });
  },
};

function kafkajsOf(auth: AuthOptions): Kafka {
  const { user: username, password } = auth;
  const mechanism = mechanismOf(auth)?.toLowerCase();
  const ssl = nodeTls(auth);
  const credentials =
    auth.method === 'OAUTHBEARER'
      ? { oauthBearerProvider: async () => ({ value: bearerToken(auth) }) }
      : { username, password };
  return new Kafka({
    brokers: [auth.bootstrap],
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    ...(ssl === null ? {} : { ssl }),
    ...(mechanism === undefined ? {} : { sasl: { mechanism, ...credentials } as SASLOptions }),
  });
}

/** `@platformatic/kafka`, in this process. */
export const PLATFORMATIC: AuthClient = {
  name: '@platformatic/kafka',
  methods: WITHOUT_DELEGATION_TOKEN,
  async roundTrip(auth, topic, lines) {
    const producer = new Producer(platformaticOptions(auth));
    const messages = lines.map((line) => ({ topic, value: Buffer.from(line) }));
    await producer.send({ messages });
    await producer.close();
    const groupId = topic;
    const deserializers = stringDeserializers;
    const consumer = new Consumer({ ...platformaticOptions(auth), groupId, deserializers });
    const read: string[] = [];
    try {
      const stream = await consumer.consume({ topics: [topic], mode: MessagesStreamModes.EARLIEST });
      for await (const { value } of stream) if (read.push(value) === lines.length) break;
    } finally {
      await consumer.close(true);
    }
    return read;
  },
  async rejectionMessage(auth) {
    const producer = new Producer(platformaticOptions(auth));
    const message = { topic: 'rejected', value: Buffer.from('x') };
    return await failureMessage(producer, () => producer.send({ messages: [message] }));
  },
};

function platformaticOptions(auth: AuthOptions) {
  const { user: username, password } = auth;
  const mechanism = mechanismOf(auth) as SASLMechanismValue | null;
  const tls = nodeTls(auth);
  const credentials = mechanism === 'OAUTHBEARER' ? { token: bearerToken(auth) } : { username, password };
  return {
    clientId: 'platformatic',
    bootstrapBrokers: [auth.bootstrap],
    autocreateTopics: true,
    retries: 0,
    ...(tls === null ? {} : { tls }),
    ...(mechanism === null ? {} : { sasl: { mechanism, ...credentials } }),
  };
}

/**
 * Returns the franz-go client, or the reason why it is unavailable.
 * @param allowBuild whether to build the client if it is not cached, which takes about a minute.
 */
export async function franzGoClient(allowBuild: boolean): Promise<AuthClient | string> {
  const found = await provideFranzGo(allowBuild);
  if ('reason' in found) return found.reason;
  const { program } = found;
  const flags = (auth: AuthOptions, topic: string): string[] => {
    const options = {
      server: auth.bootstrap,
      topic,
      mechanism: mechanismOf(auth) ?? '',
      user: auth.user,
      password: auth.method === 'OAUTHBEARER' ? bearerToken(auth) : auth.password,
      token: String(auth.method === 'delegation token'),
      'ca-file': auth.caFile ?? '',
      identity: auth.clientPemFile ?? '',
    };
    return Object.entries(options).map(([name, value]) => `-${name}=${value}`);
  };
  return programClient('franz-go', AUTH_METHODS, (auth, topic) => [
    program,
    ...flags(auth, topic ?? 'rejected'),
  ]);
}

/**
 * Adapts an external program that produces its input lines to a topic and prints them as it consumes them.
 * @param commandOf receives a null topic when authentication is expected to fail.
 */
function programClient(
  name: string,
  methods: readonly AuthMethod[],
  commandOf: (auth: AuthOptions, topic: string | null) => [program: string, ...args: string[]],
): AuthClient {
  const runOn = async (auth: AuthOptions, topic: string | null, options: RunOptions): Promise<RunResult> => {
    const [program, ...args] = commandOf(auth, topic);
    return await run(program, args, options);
  };
  return {
    name,
    methods,
    async roundTrip(auth, topic, lines) {
      const options = { ...RUN_OPTIONS, input: `${lines.join('\n')}\n` };
      return linesOf((await runOn(auth, topic, options)).stdout);
    },
    async rejectionMessage(auth) {
      return (await runOn(auth, null, { ...RUN_OPTIONS, expectCodes: [1] })).stderr;
    },
  };
}
