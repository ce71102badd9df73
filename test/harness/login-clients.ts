/** Adapters for third-party clients that authenticate to a listener, produce lines and consume them again. */
import {
  Consumer,
  MessagesStreamModes,
  Producer,
  type SASLMechanismValue,
  stringDeserializers,
} from '@platformatic/kafka';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { Kafka, logLevel, type SASLOptions } from 'kafkajs';
import { franzGo } from './franz-go.ts';
import type { KafkaTools } from './kafka-tools.ts';
import { run, type RunOptions, type RunResult } from './run.ts';
import { eventually } from './wait.ts';

/** Authentication methods. A client certificate is presented during the TLS handshake. */
export const LOGIN_KINDS = [
  'PLAIN',
  'SCRAM-SHA-256',
  'SCRAM-SHA-512',
  'OAUTHBEARER',
  'delegation token',
  'client certificate',
] as const;
export type LoginKind = (typeof LOGIN_KINDS)[number];

/** Connection details and credentials for a client. */
export interface Login {
  readonly kind: LoginKind;
  readonly bootstrap: string;
  /** CA certificate file, or null without TLS. */
  readonly authority: string | null;
  /** User name or delegation token ID. Empty for a client certificate. */
  readonly user: string;
  /** Password, delegation token HMAC or OAUTHBEARER scope. Empty for a client certificate. */
  readonly password: string;
  /** PEM file with the client's key and certificate, if any. */
  readonly identity: string | null;
}

export interface LoginClient {
  readonly name: string;
  readonly kinds: readonly LoginKind[];
  /** Produces the lines to a new topic and returns what it consumes from it. */
  exchange(login: Login, topic: string, lines: readonly string[]): Promise<string[]>;
  /** Attempts an authentication that must fail and returns the error text that the user sees. */
  refusal(login: Login): Promise<string>;
}

const TIMEOUT_MS = 30_000;
const LIMIT = { timeoutMs: TIMEOUT_MS };
const WITHOUT_TOKENS = LOGIN_KINDS.filter((kind) => kind !== 'delegation token');
/** Delegation tokens authenticate with SCRAM. */
const TOKEN_MECHANISM = 'SCRAM-SHA-512';

function mechanismOf({ kind }: Login): string | null {
  if (kind === 'client certificate') return null;
  return kind === 'delegation token' ? TOKEN_MECHANISM : kind;
}

function linesOf(output: string): string[] {
  return output.split('\n').slice(0, -1);
}

/**
 * Runs `work`, closes the client, and returns the messages of the resulting error and all its causes.
 * @throws Error if `work` succeeds.
 */
async function messageOf(client: { close: () => Promise<unknown> }, work: () => Promise<unknown>) {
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

function librdkafkaProperties(login: Login): Record<string, string> {
  const { authority, bootstrap, identity, kind, user, password } = login;
  const mechanism = mechanismOf(login);
  const protocol = `${mechanism === null ? '' : 'sasl_'}${authority === null ? 'plaintext' : 'ssl'}`;
  const properties: Record<string, string> = {
    'bootstrap.servers': bootstrap,
    'security.protocol': protocol,
    ...(authority === null ? {} : { 'ssl.ca.location': authority }),
    ...(identity === null ? {} : { 'ssl.certificate.location': identity, 'ssl.key.location': identity }),
  };
  if (mechanism === null) return properties;
  const credentials =
    kind === 'OAUTHBEARER'
      ? {
          'enable.sasl.oauthbearer.unsecure.jwt': 'true',
          'sasl.oauthbearer.config': `principal=${user} scope=${password}`,
        }
      : { 'sasl.username': user, 'sasl.password': password };
  return { ...properties, 'sasl.mechanism': mechanism, ...credentials };
}

/** kcat with the system's librdkafka. Versions before 2.6.1 repeat the SCRAM nonce and are rejected. */
export async function kcatClient(program: string): Promise<LoginClient> {
  const { stdout } = await run(program, ['-V'], LIMIT);
  const [, ...version] = /librdkafka (\d+)\.(\d+)\.(\d+)/.exec(stdout) ?? [];
  const [major = 0, minor = 0, patch = 0] = version.map(Number);
  const hasScram = major * 10_000 + minor * 100 + patch >= 20_601;
  const flags = (login: Login): string[] =>
    Object.entries(librdkafkaProperties(login)).flatMap(([name, value]) => ['-X', `${name}=${value}`]);
  return {
    name: 'kcat',
    kinds: WITHOUT_TOKENS.filter((kind) => hasScram || !kind.startsWith('SCRAM')),
    async exchange(login, topic, lines) {
      const options = { ...LIMIT, input: `${lines.join('\n')}\n` };
      await run(program, [...flags(login), '-P', '-t', topic], options);
      const read = await run(program, [...flags(login), '-C', '-t', topic, '-e', '-q'], LIMIT);
      return linesOf(read.stdout);
    },
    async refusal(login) {
      const options = { ...LIMIT, expectCodes: [1] };
      return (await run(program, [...flags(login), '-L', '-m', '1'], options)).stderr;
    },
  };
}

/**
 * confluent-kafka for Python, which bundles a newer librdkafka. Null until `npm run test:foreign` has
 * installed it.
 */
export function confluentClient(): LoginClient | null {
  const cache = process.env['ODRADEK_CACHE'] ?? join(homedir(), '.cache', 'odradek');
  const [found] = globSync(join(cache, 'confluent-kafka-*', '.complete'))
    .sort()
    .reverse();
  if (found === undefined) return null;
  const python = join(dirname(found), 'venv', 'bin', 'python');
  const args = (topic: string, login: Login): string[] => [
    join(import.meta.dirname, 'confluent-login.py'),
    topic,
    JSON.stringify(librdkafkaProperties(login)),
  ];
  return programClient('confluent-kafka', WITHOUT_TOKENS, (login, topic) => [
    python,
    ...args(topic ?? '', login),
  ]);
}

/** Apache Kafka's console tools, each run in a separate JVM. */
export function javaClient(tools: KafkaTools, directory: string): LoginClient {
  const config = (login: Login): string => {
    const { authority, identity } = login;
    const mechanism = mechanismOf(login);
    const properties = {
      'security.protocol': `${mechanism === null ? '' : 'SASL_'}${authority === null ? 'PLAINTEXT' : 'SSL'}`,
      ...(authority === null ? {} : { 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': authority }),
      ...(identity === null ? {} : { 'ssl.keystore.type': 'PEM', 'ssl.keystore.location': identity }),
      ...(mechanism === null ? {} : { 'sasl.mechanism': mechanism, 'sasl.jaas.config': jaasOf(login) }),
    };
    const path = join(directory, 'java.properties');
    const lines = Object.entries(properties).map((pair) => `${pair.join('=')}\n`);
    writeFileSync(path, lines.join(''));
    return path;
  };
  return {
    name: 'Java',
    kinds: LOGIN_KINDS,
    async exchange(login, topic, lines) {
      const common = [
        '--bootstrap-server',
        login.bootstrap,
        '--topic',
        topic,
        '--command-config',
        config(login),
      ];
      const options = { ...LIMIT, input: `${lines.join('\n')}\n` };
      await tools.run('org.apache.kafka.tools.ConsoleProducer', common, options);
      const place = ['--partition', '0', '--offset', 'earliest', '--max-messages', String(lines.length)];
      const consumer = 'org.apache.kafka.tools.consumer.ConsoleConsumer';
      return linesOf((await tools.run(consumer, [...common, ...place], LIMIT)).stdout);
    },
    async refusal(login) {
      const args = ['--bootstrap-server', login.bootstrap, '--command-config', config(login), '--list'];
      const options = { ...LIMIT, expectCodes: [1] };
      const { stdout, stderr } = await tools.run('org.apache.kafka.tools.TopicCommand', args, options);
      return stdout + stderr;
    },
  };
}

function jaasOf({ kind, user, password }: Login): string {
  const security = 'org.apache.kafka.common.security';
  if (kind === 'OAUTHBEARER')
    return `${security}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="${user}" unsecuredLoginStringClaim_scope="${password}";`;
  const module = kind === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule';
  const token = kind === 'delegation token' ? ' tokenauth="true"' : '';
  return `${security}.${module} required username="${user}" password="${password}"${token};`;
}

/** Returns an unsigned JWT like those that librdkafka and the Java client generate. */
function bearerToken({ user, password }: Login): string {
  const now = Math.floor(Date.now() / 1000);
  const claims = { sub: user, scope: password, iat: now, exp: now + 3600 };
  const encoded = (fields: object) => Buffer.from(JSON.stringify(fields)).toString('base64url');
  return `${encoded({ alg: 'none' })}.${encoded(claims)}.`;
}

/** Returns Node's TLS options, which both Node clients accept. */
function nodeTls({ authority, identity }: Login) {
  if (authority === null) return null;
  const pem = identity === null ? undefined : readFileSync(identity);
  return { ca: readFileSync(authority), ...(pem === undefined ? {} : { key: pem, cert: pem }) };
}

/** kafkajs, in this process. */
export const KAFKAJS: LoginClient = {
  name: 'kafkajs',
  kinds: WITHOUT_TOKENS,
  async exchange(login, topic, lines) {
    const kafka = kafkajsOf(login);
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
      await eventually('kafkajs', () => read.length >= lines.length, { ...LIMIT, intervalMs: 10 });
    } finally {
      await consumer.disconnect();
    }
    return read;
  },
  async refusal(login) {
    const admin = kafkajsOf(login).admin();
    return await messageOf({ close: () => admin.disconnect() }, async () => {
      await admin.connect();
      // kafkajs ignores an OAUTHBEARER error during connect, so only a request reveals the failure.
      await admin.listTopics();
    });
  },
};

function kafkajsOf(login: Login): Kafka {
  const { user: username, password } = login;
  const mechanism = mechanismOf(login)?.toLowerCase();
  const ssl = nodeTls(login);
  const credentials =
    login.kind === 'OAUTHBEARER'
      ? { oauthBearerProvider: async () => ({ value: bearerToken(login) }) }
      : { username, password };
  return new Kafka({
    brokers: [login.bootstrap],
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    ...(ssl === null ? {} : { ssl }),
    ...(mechanism === undefined ? {} : { sasl: { mechanism, ...credentials } as SASLOptions }),
  });
}

/** `@platformatic/kafka`, in this process. */
export const PLATFORMATIC: LoginClient = {
  name: '@platformatic/kafka',
  kinds: WITHOUT_TOKENS,
  async exchange(login, topic, lines) {
    const producer = new Producer(platformaticOptions(login));
    const messages = lines.map((line) => ({ topic, value: Buffer.from(line) }));
    await producer.send({ messages });
    await producer.close();
    const groupId = topic;
    const deserializers = stringDeserializers;
    const consumer = new Consumer({ ...platformaticOptions(login), groupId, deserializers });
    const read: string[] = [];
    try {
      const stream = await consumer.consume({ topics: [topic], mode: MessagesStreamModes.EARLIEST });
      for await (const { value } of stream) if (read.push(value) === lines.length) break;
    } finally {
      await consumer.close(true);
    }
    return read;
  },
  async refusal(login) {
    const producer = new Producer(platformaticOptions(login));
    const message = { topic: 'refused', value: Buffer.from('x') };
    return await messageOf(producer, () => producer.send({ messages: [message] }));
  },
};

function platformaticOptions(login: Login) {
  const { user: username, password } = login;
  const mechanism = mechanismOf(login) as SASLMechanismValue | null;
  const tls = nodeTls(login);
  const credentials = mechanism === 'OAUTHBEARER' ? { token: bearerToken(login) } : { username, password };
  return {
    clientId: 'platformatic',
    bootstrapBrokers: [login.bootstrap],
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
export async function franzGoClient(builds: boolean): Promise<LoginClient | string> {
  const found = await franzGo(builds);
  if ('reason' in found) return found.reason;
  const { program } = found;
  const flags = (login: Login, topic: string): string[] => {
    const options = {
      server: login.bootstrap,
      topic,
      mechanism: mechanismOf(login) ?? '',
      user: login.user,
      password: login.kind === 'OAUTHBEARER' ? bearerToken(login) : login.password,
      token: String(login.kind === 'delegation token'),
      'ca-file': login.authority ?? '',
      identity: login.identity ?? '',
    };
    return Object.entries(options).map(([name, value]) => `-${name}=${value}`);
  };
  return programClient('franz-go', LOGIN_KINDS, (login, topic) => [
    program,
    ...flags(login, topic ?? 'refused'),
  ]);
}

/**
 * Adapts an external program that produces its input lines to a topic and prints them as it consumes them.
 * @param commandOf receives a null topic when authentication is expected to fail.
 */
function programClient(
  name: string,
  kinds: readonly LoginKind[],
  commandOf: (login: Login, topic: string | null) => [program: string, ...args: string[]],
): LoginClient {
  const runOn = async (login: Login, topic: string | null, options: RunOptions): Promise<RunResult> => {
    const [program, ...args] = commandOf(login, topic);
    return await run(program, args, options);
  };
  return {
    name,
    kinds,
    async exchange(login, topic, lines) {
      const options = { ...LIMIT, input: `${lines.join('\n')}\n` };
      return linesOf((await runOn(login, topic, options)).stdout);
    },
    async refusal(login) {
      return (await runOn(login, null, { ...LIMIT, expectCodes: [1] })).stderr;
    },
  };
}
