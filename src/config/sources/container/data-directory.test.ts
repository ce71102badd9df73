import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Settings } from '../../settings.ts';
import { IMAGE_ORIGIN } from './image.ts';
import { imageSettings } from './testing/image-settings.ts';

const OWN = '/var/lib/odradek';
const CONFLUENT = '/var/lib/kafka/data';
const BITNAMI = '/bitnami/kafka/data';

interface Setup {
  readonly named?: string[];
  readonly bind?: string[];
  readonly formatted?: string[];
  readonly inaccessible?: string[];
  readonly unwritable?: string[];
  readonly env?: Record<string, string>;
}

function load({
  named = [],
  bind = [],
  formatted = [],
  inaccessible = [],
  unwritable,
  env = {},
}: Setup): Settings {
  const mounts = [
    '/ /',
    `/var/lib/docker/volumes/${'0f'.repeat(32)}/_data ${OWN}`,
    ...named.map((path) => `/var/lib/docker/volumes/app_data/_data ${path}`),
    ...bind.map((path) => `/srv/app ${path.replace(' ', '\\040')}`),
  ];
  const files = {
    '/proc/self/mountinfo': mounts.map((mount) => `2 1 8:1 ${mount} rw - ext4 /dev/sda1 rw\n`).join(''),
    ...Object.fromEntries([...named, ...bind].map((path) => [path, null])),
    ...Object.fromEntries(formatted.map((path) => [`${path}/meta.properties`, ''])),
    ...Object.fromEntries(inaccessible.map((path) => [`${path}/meta.properties`, new Error('EACCES')])),
  };
  return imageSettings(env, files, unwritable).settings;
}

const CASES: readonly (readonly [Setup, directory: string, warning?: RegExp])[] = [
  [{}, OWN],
  [{ named: [CONFLUENT] }, CONFLUENT],
  [{ bind: ['/var/lib/kafka'] }, CONFLUENT, /in an anonymous volume/],
  [{ bind: ['/var/lib/kafka'], formatted: [CONFLUENT] }, CONFLUENT],
  [{ env: { KAFKA_PROCESS_ROLES: 'broker' } }, OWN, /in an anonymous volume/],
  [{ env: { KAFKA_PROCESS_ROLES: 'broker' }, named: [OWN] }, OWN],
  [{ env: { KAFKA_LOG_DIRS: `${CONFLUENT}/logs` } }, `${CONFLUENT}/logs`, /in an anonymous volume/],
  [{ named: ['/bitnami'] }, BITNAMI],
  [{ bind: ['/bitnami/kafka'] }, BITNAMI],
  [{ bind: ['/bitnami/kafka/config'] }, OWN],
  [{ named: ['/tmp/kraft-combined-logs'] }, '/tmp/kraft-combined-logs'],
  [{ named: ['/tmp'] }, '/tmp/kafka-logs'],
  [{ bind: [OWN, '/tmp'] }, OWN],
  [{ named: [CONFLUENT, '/bitnami'], formatted: [BITNAMI] }, BITNAMI],
  [{ named: [CONFLUENT], formatted: [CONFLUENT], env: { KAFKA_LOG_DIRS: `${CONFLUENT}/` } }, `${CONFLUENT}/`],
  [{ named: [CONFLUENT], formatted: [OWN] }, OWN, /will be lost.*mounted: \/var\/lib\/kafka\/data$/],
  [{ named: [OWN, CONFLUENT], formatted: [OWN, CONFLUENT] }, OWN, /kafka\/data contains data that/],
  [{ bind: ['/my data'] }, OWN, /will be lost.*mounted: \/my data$/],
  [{ bind: ['/bitnami'], unwritable: ['/bitnami'] }, BITNAMI],
  [{ bind: [OWN, CONFLUENT], unwritable: [CONFLUENT] }, OWN],
  [{ named: [CONFLUENT, BITNAMI], inaccessible: [BITNAMI], unwritable: [BITNAMI] }, BITNAMI],
  [{ named: [CONFLUENT], env: { KAFKA_LOG_DIR: '/var/log/kafka' } }, CONFLUENT],
  [{ named: [CONFLUENT, '/logs'], formatted: [CONFLUENT], env: { KAFKA_LOG_DIR: '/logs' } }, CONFLUENT],
];

test('the data directory follows existing data, then the volumes, and bypassing either is reported', () => {
  for (const [setup, directory, warning = /^$/] of CASES) {
    const setting = load(setup).get('log.dirs');
    assert.equal(setting?.text, directory, JSON.stringify(setup));
    assert.match(setting.warning ?? '', warning, JSON.stringify(setup));
  }
});

test('a new node does not bypass its data volume unless that is accepted', () => {
  for (const variable of ['KAFKA_LOG_DIRS', 'KAFKA_METADATA_LOG_DIR']) {
    const env = { [variable]: '/tmp/logs' };
    assert.throws(() => load({ named: [CONFLUENT], env }), /\/tmp\/logs would be lost/);
    const accepted = load({
      named: [CONFLUENT],
      env: { ...env, KAFKA_ODRADEK_ACCEPT_UNUSED_VOLUME: 'true' },
    });
    assert.match(accepted.get('log.dirs')?.warning ?? '', /\/tmp\/logs will be lost/);
  }
});

test("data in two of Kafka's directories prevents startup", () => {
  assert.throws(() => load({ formatted: [CONFLUENT, BITNAMI] }), /set KAFKA_LOG_DIRS to choose/);
});

test("Apache's default cluster ID applies only to an unformatted node in Apache's style", () => {
  const env = { KAFKA_PROCESS_ROLES: 'broker' };
  const idOf = (setup: Setup) => load(setup).get('odradek.cluster.id')?.text;
  assert.equal(idOf({ env }), '5L6g3nShT-eMCtK--X86sw');
  assert.equal(idOf({ env: { ...env, CLUSTER_ID: 'mine' } }), 'mine');
  for (const setup of [
    {},
    { env, formatted: [CONFLUENT] },
    { env, named: [OWN] },
    { env: { ...env, KAFKA_ODRADEK_AUTO_FORMAT: 'false' } },
    { env: { ...env, KAFKA_CFG_LISTENERS: 'PLAINTEXT://:9092' } },
  ])
    assert.equal(idOf(setup), undefined, JSON.stringify(setup));
});

test("Bitnami's host name and replication defaults do not apply with the image's own volume", () => {
  const setting = (name: string, voters: string, named: string[] = [], roles = 'broker,controller') => {
    const env = {
      KAFKA_CFG_PROCESS_ROLES: roles,
      KAFKA_CFG_LISTENERS: 'PLAINTEXT://:9092',
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: voters,
    };
    return load({ env, named }).get(name);
  };
  assert.equal(setting('advertised.listeners', '1@a:1', [OWN])?.text, 'PLAINTEXT://localhost:9092');
  const replicas = 'offsets.topic.replication.factor';
  assert.partialDeepStrictEqual(setting(replicas, '1@a:1,2@b:1'), { text: '2', origin: IMAGE_ORIGIN });
  assert.notEqual(setting(replicas, '1@a:1', [], 'broker')?.origin, IMAGE_ORIGIN);
  assert.notEqual(setting(replicas, '1@a:1,2@b:1', [OWN])?.origin, IMAGE_ORIGIN);
  assert.notEqual(setting(replicas, '1@a:1,2@b:1,3@c:1')?.origin, IMAGE_ORIGIN);
});
