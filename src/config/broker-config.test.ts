import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerError } from '../base/broker-error.ts';
import { BrokerConfig } from './broker-config.ts';
import { developmentConfig } from './sources/development-profile.ts';
import { settingsFrom } from './settings.ts';
import { Password } from './values.ts';

const HOST_INFO = { hostName: 'my-host', workingDirectory: '/work' };

function createConfig(overrides: Record<string, string> = {}): BrokerConfig {
  return developmentConfig(overrides, HOST_INFO);
}

/** Returns the lines of the error that `create` throws. */
function problems(create: () => BrokerConfig): string[] {
  try {
    create();
  } catch (error) {
    assert.ok(error instanceof BrokerError && error.code === 'CONFIG_INVALID', String(error));
    return error.message.split('\n');
  }
  return assert.fail('expected a configuration error');
}

test('the development profile is a single loopback node with its data under the working directory', () => {
  const development = createConfig();
  assert.equal(development.nodeId, 1);
  assert.ok(development.isBroker && development.isController);
  const listener = {
    listenerName: 'PLAINTEXT',
    host: '127.0.0.1',
    port: 9092,
    securityProtocol: 'PLAINTEXT',
  };
  assert.deepEqual(development.listeners.broker, [listener]);
  assert.deepEqual(development.listeners.advertised, [listener]);
  assert.deepEqual(development.listeners.controller, []);
  assert.equal(development.listeners.interBrokerName, 'PLAINTEXT');
  assert.deepEqual(development.logDirs, ['/work/odradek-data']);
  assert.equal(development.metadataLogDir, '/work/odradek-data');
  assert.equal(development.get('odradek.auto.format'), true);
  assert.equal(development.get('auto.create.topics.enable'), true);
  assert.equal(development.get('num.partitions'), 1);
  assert.equal(development.admin, null);
  assert.deepEqual(development.warnings, []);
});

test("values are parsed to their config's type, and the string form keeps exact digits", () => {
  const parsed = createConfig({
    'log.flush.interval.messages': '9007199254740993',
    'ssl.key.password': 'secret',
  });
  const bytes: number = parsed.get('socket.request.max.bytes');
  const assignors: readonly string[] = parsed.get('group.consumer.assignors');
  const rack: string | null = parsed.get('broker.rack');
  assert.deepEqual([bytes, assignors, rack], [104857600, ['uniform', 'range'], null]);
  assert.equal(parsed.text('log.flush.interval.messages'), '9007199254740993');
  assert.equal(parsed.text('log.message.timestamp.before.max.ms'), '9223372036854775807');
  assert.equal(parsed.get('log.message.timestamp.before.max.ms'), 2 ** 63);
  assert.equal(parsed.text('broker.rack'), null);
  assert.ok(parsed.get('ssl.key.password') instanceof Password);
  assert.equal(parsed.text('ssl.key.password'), '[hidden]');
  assert.ok(parsed.isSet('ssl.key.password') && !parsed.isSet('broker.rack'));
});

test('all invalid values are reported together, each with its name, origin and allowed values', () => {
  const invalid = {
    'log.roll.hours': '0',
    'socket.request.max.bytes': 'lots\n',
    'compression.type': 'rar',
    'ssl.keystore.password': 'ok',
  };
  assert.deepEqual(
    problems(() => createConfig(invalid)),
    [
      'log.roll.hours = "0" (given) is not valid; allowed: 1 or more',
      'socket.request.max.bytes = "lots\\n" (given) is not valid; allowed: an integer from -2147483648 ' +
        'to 2147483647, 1 or more',
      'compression.type = "rar" (given) is not valid; allowed: uncompressed, zstd, lz4, snappy, gzip, producer',
    ],
  );
});

test('missing required configs are reported', () => {
  const lines = problems(() => new BrokerConfig(settingsFrom({ 'node.id': 'x' }, 'f'), HOST_INFO));
  assert.equal(lines.length, 3);
  assert.match(lines[0] ?? '', /^node.id = "x" \(f\) is not valid/);
  assert.match(lines.slice(1).join(), /controller.listener.names must be set: .*process.roles must be set: /);
});

test('an unknown name produces a warning that suggests the closest known name', () => {
  const { warnings } = createConfig({
    'num.partition': '1',
    'segment.ms': '1',
    'zzz.unheard.of': '1',
    'leader.replication.throttled.rate': '1',
  });
  assert.deepEqual(warnings, [
    'Unknown setting num.partition (given) is ignored; did you mean num.partitions?',
    'Unknown setting segment.ms (given) is ignored; did you mean log.roll.ms?',
    'Unknown setting zzz.unheard.of (given) is ignored',
    'leader.replication.throttled.rate (given) is ignored: it can only be set dynamically',
  ]);
});

test('plugin and per-listener settings are recognized by their prefixes', () => {
  const parsed = createConfig({
    'rsm.config.bucket': 'b',
    'rlmm.config.x': 'y',
    'config.providers.env.class': 'C',
    'listener.name.plaintext.socket.send.buffer.bytes': '1',
    'listener.name.plaintext.scram-sha-256.sasl.jaas.config': 'j',
    'my.rsm.bucket': 'b',
    'remote.log.storage.manager.impl.prefix': 'my.rsm.',
  });
  assert.deepEqual(parsed.warnings, [
    // The default prefix `rsm.config.` is no longer recognized, because it was changed to `my.rsm.`.
    'Unknown setting rsm.config.bucket (given) is ignored',
  ]);
  assert.equal(parsed.getForListener('PLAINTEXT', 'socket.send.buffer.bytes'), 1);
  assert.equal(parsed.getForListener('OTHER', 'socket.send.buffer.bytes'), -1);
  assert.match(
    problems(() => createConfig({ 'listener.name.a.max.connections': 'x' }))[0] ?? '',
    /^listener\.name\.a\.max\.connections = /,
  );
});

test('broker.id is a synonym of node.id and must not contradict it', () => {
  assert.equal(createConfig({ 'broker.id': '7' }).nodeId, 7);
  assert.equal(createConfig({ 'broker.id': '7', 'node.id': '7' }).nodeId, 7);
  assert.match(problems(() => createConfig({ 'broker.id': '7', 'node.id': '8' })).join(), /^broker.id = "7"/);
});

test('the time config with the finest unit takes precedence', () => {
  assert.equal(createConfig().logRetentionMs, 168 * 3_600_000);
  assert.equal(createConfig({ 'log.retention.hours': '1' }).logRetentionMs, 3_600_000);
  assert.equal(
    createConfig({ 'log.retention.hours': '1', 'log.retention.minutes': '2' }).logRetentionMs,
    120_000,
  );
  assert.equal(createConfig({ 'log.retention.ms': '3', 'log.retention.minutes': '2' }).logRetentionMs, 3);
  assert.equal(createConfig({ 'log.retention.hours': '-1' }).logRetentionMs, -1);
  assert.equal(createConfig({ 'log.roll.hours': '2' }).logRollMs, 7_200_000);
  assert.equal(createConfig({ 'log.roll.hours': '2', 'log.roll.ms': '5' }).logRollMs, 5);
  assert.equal(createConfig({ 'log.roll.jitter.hours': '1' }).logRollJitterMs, 3_600_000);
  assert.equal(createConfig().logFlushIntervalMs, 2 ** 63);
  assert.equal(
    createConfig({ 'log.flush.scheduler.interval.ms': '9', 'log.flush.interval.ms': '4' }).logFlushIntervalMs,
    4,
  );
  assert.match(problems(() => createConfig({ 'log.retention.ms': '0' })).join(), /1 or more, or -1/);
});

test('data directories are resolved to absolute paths; repeats are dropped, but aliases are rejected', () => {
  assert.deepEqual(createConfig({ 'log.dirs': 'a, /b/../c ,../d/' }).logDirs, ['/work/a', '/c', '/d']);
  assert.deepEqual(createConfig({ 'log.dir': '/one' }).logDirs, ['/one']);
  assert.deepEqual(createConfig({ 'log.dir': '/one', 'log.dirs': '/two' }).logDirs, ['/two']);
  assert.equal(createConfig({ 'metadata.log.dir': 'm' }).metadataLogDir, '/work/m');
  assert.match(problems(() => createConfig({ 'log.dirs': 'a,./a' })).join(), /is listed more than once/);
  assert.deepEqual(createConfig({ 'log.dirs': '/a,/b, /a' }).logDirs, ['/a', '/b']);
  assert.match(problems(() => createConfig({ 'log.dirs': '' })).join(), /a non-empty list/);
});

test('listeners are advertised unchanged, with the host name replacing an empty host', () => {
  const parsed = createConfig({
    listeners: 'INTERNAL://:9092,EXTERNAL://127.0.0.1:9093,V6://[::1]:9094,CONTROLLER://localhost:9095',
    'listener.security.protocol.map':
      'INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT,V6:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'inter.broker.listener.name': 'internal',
  }).listeners;
  const format = (endpoints: readonly { listenerName: string; host: string; port: number }[]) =>
    endpoints.map(({ listenerName, host, port }) => `${listenerName} ${host} ${port}`);
  assert.deepEqual(format(parsed.broker), ['INTERNAL  9092', 'EXTERNAL 127.0.0.1 9093', 'V6 ::1 9094']);
  assert.deepEqual(format(parsed.advertised), [
    'INTERNAL my-host 9092',
    'EXTERNAL 127.0.0.1 9093',
    'V6 ::1 9094',
  ]);
  assert.deepEqual(format(parsed.controller), ['CONTROLLER localhost 9095']);
  assert.equal(parsed.interBrokerName, 'INTERNAL');
});

test('only the listeners in advertised.listeners are advertised to clients', () => {
  const listeners = 'PLAINTEXT://:9092,EXTERNAL://:9093,CONTROLLER://0.0.0.0:9094';
  const parsed = createConfig({
    listeners,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'advertised.listeners': 'PLAINTEXT://broker.example.com:19092',
  }).listeners;
  assert.equal(parsed.broker.length, 2);
  assert.deepEqual(parsed.advertised, [
    { listenerName: 'PLAINTEXT', host: 'broker.example.com', port: 19092, securityProtocol: 'PLAINTEXT' },
  ]);
  assert.equal(parsed.advertisedController[0]?.host, 'my-host');
  const empty = createConfig({ 'advertised.listeners': 'PLAINTEXT://:1' }).listeners.advertised[0];
  assert.deepEqual([empty?.host, empty?.port], ['my-host', 1]);
});

test('a controller listener defaults to PLAINTEXT but must appear in an explicit protocol map', () => {
  const listeners = 'PLAINTEXT://:9092,CONTROLLER://:9093';
  assert.equal(createConfig({ listeners }).listeners.controller[0]?.securityProtocol, 'PLAINTEXT');
  const lines = problems(() =>
    createConfig({ listeners, 'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT' }),
  );
  assert.match(lines.join(), /no security protocol is defined for listener CONTROLLER/);
});

test('invalid listener configurations are rejected', () => {
  const cases: [Record<string, string>, RegExp][] = [
    [{ listeners: 'PLAINTEXT://h:1,PLAINTEXT://h:2' }, /duplicate listener name PLAINTEXT/],
    [{ listeners: 'PLAINTEXT://h:1,SSL://h:1' }, /cannot both use port 1/],
    [{ listeners: 'h:1' }, /"h:1" is not an endpoint; allowed: NAME:\/\/host:port/],
    [{ listeners: '' }, /a non-empty list/],
    [{ listeners: 'CONTROLLER://h:1' }, /needs at least one listener/],
    [
      { listeners: 'PLAINTEXT://0.0.0.0:1' },
      /advertised.listeners is not set; clients cannot connect to PLAINTEXT:\/\/0.0.0.0:1/,
    ],
    [{ 'advertised.listeners': 'PLAINTEXT://0.0.0.0:9092' }, /clients cannot connect/],
    [{ 'advertised.listeners': 'PLAINTEXT://[::]:9092' }, /clients cannot connect/],
    [{ 'advertised.listeners': 'OTHER://h:9092' }, /not in listeners/],
    [{ 'advertised.listeners': 'PLAINTEXT://h:1,PLAINTEXT://h:2' }, /duplicate listener name/],
    [{ listeners: 'OTHER://h:1' }, /no security protocol is defined for listener OTHER/],
    [
      { listeners: 'PLAINTEXT://h:1,CONTROLLER://h:2', 'advertised.listeners': 'CONTROLLER://h:2' },
      /at least one broker listener must be advertised/,
    ],
    [{ listeners: 'PLAINTEXT://h:1,A://h:2', 'controller.listener.names': 'A,B' }, /B is not in listeners/],
    [{ 'inter.broker.listener.name': 'OTHER' }, /OTHER is not advertised; allowed: PLAINTEXT/],
    [
      { 'inter.broker.listener.name': 'PLAINTEXT', 'security.inter.broker.protocol': 'PLAINTEXT' },
      /not both/,
    ],
  ];
  for (const [overrides, expected] of cases)
    assert.match(problems(() => createConfig(overrides)).join('\n'), expected);
});

test('the host of an HTTP listener may not be empty or contain a NUL', () => {
  for (const name of ['odradek.admin.host', 'odradek.console.host', 'odradek.schema.registry.host']) {
    for (const host of ['', '127.0.0.1\0b'])
      assert.match(problems(() => createConfig({ [name]: host })).join('\n'), /allowed: a host name or IP/);
    assert.doesNotThrow(() => createConfig({ [name]: '::1' }));
  }
});

test('unsupported or incomplete configurations fail startup, and an ignored policy class produces a warning', () => {
  const cases: [Record<string, string>, RegExp][] = [
    [{ 'authorizer.class.name': 'X' }, /does not load Java classes; allowed: .*StandardAuthorizer/],
    [{ 'process.roles': 'broker' }, /needs the addresses of the controllers/],
    [{ 'controller.quorum.voters': '1@a:1,2@b:1' }, /cannot reach this node/],
    [{ 'remote.log.storage.system.enable': 'true' }, /tiered storage needs a store/],
  ];
  for (const [overrides, expected] of cases)
    assert.match(problems(() => createConfig(overrides)).join('\n'), expected);
  const policy = 'create.topic.policy.class.name';
  assert.deepEqual(createConfig({ [policy]: 'X', 'odradek.ignored.plugins': policy }).warnings, [
    'create.topic.policy.class.name (given) has no effect: Odradek does not load Java classes; use "odradek policies" instead',
  ]);
});

test('the default thread counts follow the number of cores', () => {
  const counts = (cores: number, overrides: Record<string, string> = {}) => {
    const config = developmentConfig(overrides, { ...HOST_INFO, cores });
    return [config.get('num.network.threads'), config.get('num.io.threads')];
  };
  assert.deepEqual(counts(1), [0, 0]);
  assert.deepEqual(counts(3), [0, 1]);
  assert.deepEqual(counts(4), [2, 2]);
  assert.deepEqual(counts(96), [8, 8]);
  assert.deepEqual(counts(1, { 'num.network.threads': '3', 'num.io.threads': '8' }), [3, 8]);
  assert.deepEqual(counts(96, { 'num.network.threads': '0', 'num.io.threads': '0' }), [0, 0]);
  assert.equal(createConfig().text('num.io.threads'), '0');
});

test('ignored settings produce one warning per reason unless they have their default value', () => {
  const parsed = createConfig({
    'num.io.threads': '16',
    'group.coordinator.threads': '7',
    'metrics.num.samples': ' 2',
    'background.threads': '20',
    'transaction.two.phase.commit.enable': 'true',
    // Not the default, but exempt from the warning because Kafka's sample configurations set it.
    'share.coordinator.state.topic.replication.factor': '1',
    'ssl.provider': 'hunter2',
  });
  assert.deepEqual(parsed.warnings, [
    'group.coordinator.threads (given), background.threads (given) have no effect: this work runs on a single thread',
    'transaction.two.phase.commit.enable (given) has no effect: two-phase commit is not supported',
    'ssl.provider (given) has no effect: Java security providers are not used',
  ]);
});

test('valid voters are parsed and malformed or duplicate voters are rejected', () => {
  assert.deepEqual(createConfig({ 'controller.quorum.voters': '1@[::1]:9093' }).quorumVoters, [
    { nodeId: 1, host: '::1', port: 9093 },
  ]);
  for (const invalid of ['1@h', 'h:1', '1@h:1,1@g:1', '1@h:70000']) {
    assert.match(
      problems(() => createConfig({ 'controller.quorum.voters': invalid })).join(),
      /controller.quorum.voters/,
      invalid,
    );
  }
});

test('inconsistent values are rejected', () => {
  const cases: [Record<string, string>, RegExp][] = [
    [
      { 'group.consumer.heartbeat.interval.ms': '60000' },
      /at most group.consumer.max.heartbeat.interval.ms, which is 15000/,
    ],
    [
      { 'group.consumer.session.timeout.ms': '1' },
      /group.consumer.min.session.timeout.ms = "45000" \(default\)/,
    ],
    [{ 'replica.fetch.wait.max.ms': '40000' }, /at most replica.socket.timeout.ms/],
    [{ 'queued.max.request.bytes': '1' }, /socket.request.max.bytes, which is 104857600/],
    [{ 'log.roll.ms': '0' }, /1 or more/],
    [{ 'log.roll.jitter.ms': '-1' }, /0 or more/],
    [{ 'max.connections.per.ip': '0' }, /no client could connect/],
    [{ 'max.connections.per.ip.overrides': 'a' }, /host:count/],
    [{ 'log.cleaner.threads': '1000' }, /log.cleaner.dedupe.buffer.size/],
    [{ 'process.roles': '' }, /a non-empty list/],
  ];
  for (const [overrides, expected] of cases)
    assert.match(problems(() => createConfig(overrides)).join('\n'), expected);
});

test('per-address connection limits are parsed', () => {
  const parsed = createConfig({
    'max.connections.per.ip': '0',
    'max.connections.per.ip.overrides': '127.0.0.1:5, ::1:6',
  });
  assert.deepEqual(
    [...parsed.maxConnectionsPerIp],
    [
      ['127.0.0.1', 5],
      ['::1', 6],
    ],
  );
});

test('the admin server binds to loopback by default', () => {
  assert.deepEqual(createConfig({ 'odradek.admin.port': '0' }).admin, { host: '127.0.0.1', port: 0 });
});
