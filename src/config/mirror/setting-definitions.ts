/** The names and types of everything that a mirror's settings may contain, apart from topic configs. */
import { boolean, type ConfigDefinition, int, list, long, string } from '../definition.ts';
import { brokerConfigs } from '../tables/broker.ts';
import { remoteStoreConfigs } from '../tables/remote-store.ts';
import { atLeast, between, nonEmptyString, oneOf } from '../validation/value-rules.ts';

export const STORE_PREFIX = 'rsm.config.';
export const SETTINGS_ORIGIN = 'mirror settings';

export const mirrorConfigs = {
  'bootstrap.servers': list({
    default: null,
    nonEmpty: true,
    importance: 'HIGH',
    doc: 'The source cluster.',
  }),
  'remote.storage': string({
    default: null,
    rule: nonEmptyString,
    importance: 'HIGH',
    doc: 'The source bucket.',
  }),
  'topics.include': string({ default: '.*', importance: 'HIGH', doc: 'Topics to copy.' }),
  'topics.exclude': string({ default: '', importance: 'HIGH', doc: 'Topics to omit.' }),
  'groups.include': string({ default: '.*', importance: 'HIGH', doc: 'Groups whose offsets are copied.' }),
  'groups.exclude': string({ default: '', importance: 'HIGH', doc: 'Groups to omit.' }),
  'acls.include': string({ default: '', importance: 'HIGH', doc: 'Principals whose ACLs are copied.' }),
  'skip.expired.topics': string({ default: '', importance: 'LOW', doc: 'Topics that skip expired records.' }),
  'throttle.bytes.per.second': long({
    default: null,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Maximum read rate of each broker.',
  }),
  'sync.interval.ms': int({
    default: 5000,
    rule: atLeast(10),
    importance: 'LOW',
    doc: 'Interval for copying topics, configs, group offsets and ACLs.',
  }),
  'replication.factor': int({
    default: null,
    rule: between(1, 32_767),
    importance: 'MEDIUM',
    doc: 'Replication factor of new topics.',
  }),
  retention: string({
    default: 'source',
    rule: oneOf('source', 'local'),
    importance: 'MEDIUM',
    doc: 'Which cluster decides when records are deleted.',
  }),
  failback: boolean({ default: false, importance: 'LOW', doc: 'Whether to attach existing topics.' }),
};

/** Clients and brokers define most security properties identically. */
const SHARED_PROPERTY = /^(ssl\.|sasl\.(jaas|client|login|oauthbearer|kerberos)\.)/;

/** The properties for connecting to a source cluster. */
export const CLIENT_PROPERTIES: ReadonlyMap<string, ConfigDefinition> = new Map([
  ...Object.entries<ConfigDefinition>(brokerConfigs).filter(([name]) => SHARED_PROPERTY.test(name)),
  ...Object.entries<ConfigDefinition>({
    'client.id': string({ default: null, importance: 'LOW', doc: 'Selects quotas on the source.' }),
    'request.timeout.ms': int({
      default: 30_000,
      rule: atLeast(1),
      importance: 'LOW',
      doc: 'Maximum wait for a response from the source.',
    }),
    'security.protocol': string({
      default: 'PLAINTEXT',
      importance: 'HIGH',
      doc: "The listener's protocol.",
    }),
    'sasl.mechanism': string({ default: null, importance: 'HIGH', doc: 'The SASL mechanism.' }),
    'sasl.oauthbearer.header.urlencode': boolean({
      default: false,
      importance: 'LOW',
      doc: 'Whether the client ID and secret are URL-encoded.',
    }),
  }),
]);

const STORE_NAMES = [
  'key.prefix',
  'storage.aws.access.key.id',
  'storage.aws.secret.access.key',
  'storage.s3.endpoint.url',
  'storage.s3.path.style.access.enabled',
  'storage.s3.region',
] as const;

/** The properties for reading a source bucket. */
export const STORE_PROPERTIES: ReadonlyMap<string, ConfigDefinition> = new Map(
  STORE_NAMES.map((name) => [STORE_PREFIX + name, remoteStoreConfigs[name]]),
);

export const SETTING_DEFINITIONS: ReadonlyMap<string, ConfigDefinition> = new Map([
  ...Object.entries<ConfigDefinition>(mirrorConfigs),
  ...CLIENT_PROPERTIES,
  ...STORE_PROPERTIES,
]);
