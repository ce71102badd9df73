import assert from 'node:assert/strict';
import type { Cli, CliCase } from '../../harness/clients/cli.ts';

interface ResourceConfigs {
  readonly resource: string;
  readonly configs: readonly {
    readonly name: string;
    readonly value: string | null;
    readonly source: string;
    readonly isSensitive: boolean;
  }[];
}

/** Returns the value and source of a config, or null if it is not listed. */
async function valueAndSourceOf(cli: Cli, kind: string, resource: string, name: string) {
  const args = ['configs', 'describe', kind, resource, '--config', name];
  const [described] = (await cli.json(args)) as ResourceConfigs[];
  const [entry, ...others] = described?.configs ?? [];
  assert.deepEqual(others, []);
  return entry === undefined ? null : [entry.value, entry.source];
}

/** Test cases for `odradek configs`. */
export const configsCases: readonly CliCase[] = [
  {
    title: 'describes topic configs with their source and the value they override',
    async run(cli) {
      await cli.text(['topics', 'create', 'tuned', '-c', 'segment.bytes=2000000']);
      const alter = [
        'configs',
        'alter',
        'topic',
        'tuned',
        '-c',
        'max.message.bytes=3000000',
        '-d',
        'segment.bytes',
      ];
      assert.equal(await cli.text(alter), 'Updated configs for topic tuned.\n');
      const described = await cli.text(['configs', 'describe', 'topic', 'tuned']);
      assert.match(described, /^topic tuned\n {2}CONFIG +VALUE +SET BY +INSTEAD OF\n/);
      assert.match(
        described,
        /^ {2}max\.message\.bytes +3000000 +topic +message\.max\.bytes=1048588 \(default\)$/m,
      );
      assert.doesNotMatch(described, /segment\.bytes/);
      assert.deepEqual(await valueAndSourceOf(cli, 'topics', 'tuned', 'segment.bytes'), [
        '1073741824',
        'default',
      ]);
      const all = await cli.text(['configs', 'describe', 'topic', 'tuned', '--all']);
      assert.match(all, /^ {2}segment\.bytes +1073741824 +default +-$/m);
      assert.match(await cli.text(['configs', 'describe', 'topic']), /^topic tuned$/m);
    },
  },
  {
    title: 'a per-broker config overrides the cluster-wide default',
    async run(cli) {
      const name = 'log.cleaner.backoff.ms';
      const get = async () => await valueAndSourceOf(cli, 'broker', '1', name);
      assert.deepEqual(await get(), ['15000', 'default']);
      await cli.text(['configs', 'alter', 'broker', 'default', '-c', `${name}=16000`]);
      assert.deepEqual(await get(), ['16000', 'all brokers']);
      await cli.text(['configs', 'alter', 'broker', '1', '-c', `${name}=17000`]);
      assert.deepEqual(await get(), ['17000', 'broker']);
      assert.deepEqual(await valueAndSourceOf(cli, 'broker', 'default', name), ['16000', 'all brokers']);
      assert.match(
        await cli.text(['configs', 'describe', 'broker']),
        /^all brokers$[^]*^broker 1$[^]*^ {2}log\.cleaner\.backoff\.ms +17000 +broker +16000 \(all brokers\)$/m,
      );
      await cli.text(['configs', 'alter', 'broker', '1', '-d', name]);
      await cli.text(['configs', 'alter', 'broker', 'default', '-d', name]);
      assert.deepEqual(await get(), ['15000', 'default']);
    },
  },
  {
    title: 'sensitive values are hidden',
    async run(cli) {
      const name = 'listener.name.tls.ssl.key.password';
      await cli.text(['configs', 'alter', 'broker', '1', '-c', `${name}=swordfish`]);
      for (const args of [[], ['--all'], ['--json'], ['--config', name]]) {
        const described = await cli.text(['configs', 'describe', 'broker', '1', ...args]);
        assert.match(described, /listener\.name\.tls\.ssl\.key\.password/);
        assert.doesNotMatch(described, /swordfish/);
      }
      assert.deepEqual(await valueAndSourceOf(cli, 'broker', '1', name), [null, 'broker']);
      await cli.text(['configs', 'alter', 'broker', '1', '-d', name]);
    },
  },
  {
    title: 'alters and describes group and client metrics configs',
    async run(cli) {
      const describeAll = async (kind: string) => await cli.text(['configs', 'describe', kind]);
      await cli.text(['configs', 'alter', 'group', 'slow', '-c', 'consumer.session.timeout.ms=50000']);
      assert.match(
        await describeAll('group'),
        /^group slow\n {2}CONFIG .*\n( {2}\S+ +0 +static .*\n)* {2}consumer\.session\.timeout\.ms +50000 +group /m,
      );
      assert.deepEqual(await valueAndSourceOf(cli, 'group', 'slow', 'consumer.session.timeout.ms'), [
        '50000',
        'group',
      ]);
      await cli.text(['configs', 'alter', 'client-metrics', 'probe', '-c', 'interval.ms=10000']);
      assert.match(await describeAll('client-metrics'), /^client metrics subscription probe$/m);
      assert.deepEqual(await valueAndSourceOf(cli, 'client-metrics', 'probe', 'interval.ms'), [
        '10000',
        'client-metrics',
      ]);
    },
  },
  {
    title: 'rejects invalid arguments and suggests a correction',
    async run(cli) {
      await cli.text(['topics', 'create', 'invalid']);
      const failure = async (...args: string[]) => {
        const { code, stderr } = await cli.failure(['configs', ...args]);
        return `${code} ${stderr}`;
      };
      assert.match(
        await failure('describe', 'tpic', 'invalid'),
        /^2 .* \(did you mean topic\?\); expected one of topic, /m,
      );
      assert.match(await failure('describe', 'topic', 'invald'), /^1 .* \(did you mean invalid\?\)$/m);
      assert.match(
        await failure('describe', 'topic', 'invalid', '-c', 'segmnt.bytes'),
        /^1 odradek: unknown config segmnt\.bytes \(did you mean segment\.bytes\?\)\n$/,
      );
      assert.match(
        await failure('alter', 'broker', '7', '-c', 'a=1'),
        /^1 .*broker 7 not found; available brokers: 1$/m,
      );
      assert.match(
        await failure('alter', 'broker', 'x', '-c', 'a=1'),
        /^2 odradek: invalid broker "x": expected an integer/,
      );
      assert.match(
        await failure('alter', 'broker', '1', '-c', 'broker.id=3'),
        /^1 .* of broker 1: .*broker\.id/,
      );
      assert.match(await failure('alter', 'topic', 'invalid'), /^2 odradek: no changes specified/);
      assert.match(await failure('alter', 'client', 'alice', '-c', 'a=1'), /^2 .*expected user=NAME/);
      assert.match(
        await failure('alter', 'client', 'user=alice', '-c', 'consumer_byte_rat=1'),
        /^2 .* \(did you mean consumer_byte_rate\?\)$/m,
      );
    },
  },
];

/** Test cases for `odradek configs` that need a broker with client quota support. */
export const quotasCases: readonly CliCase[] = [
  {
    title: 'sets, lists and removes quotas for users, client IDs and IP addresses',
    async run(cli) {
      const alter = async (...args: string[]) => await cli.text(['configs', 'alter', 'client', ...args]);
      assert.equal(
        await alter('user=alice', 'client-id=app', '-c', 'request_percentage=12.5'),
        'Updated quotas for user alice, client-id app.\n',
      );
      await alter('user', '-c', 'consumer_byte_rate=5');
      await alter('ip=10.0.0.1', '-c', 'connection_creation_rate=7');
      const described = await cli.text(['configs', 'describe', 'client']);
      assert.match(described, /^USER +CLIENT ID +IP +QUOTA +VALUE$/m);
      assert.match(described, /^\(default\) +- +- +consumer_byte_rate +5$/m);
      assert.match(described, /^alice +app +- +request_percentage +12\.5$/m);
      assert.match(described, /^- +- +10\.0\.0\.1 +connection_creation_rate +7$/m);
      const describeAlice = ['configs', 'describe', 'clients', 'user=alice'];
      assert.deepEqual(await cli.json(describeAlice), [
        { entity: { user: 'alice', 'client-id': 'app' }, quotas: { request_percentage: 12.5 } },
      ]);
      await alter('user=alice', 'client-id=app', '-d', 'request_percentage');
      assert.deepEqual(await cli.json(describeAlice), []);
      // Remove the remaining quotas, which would throttle later cases.
      await alter('user', '-d', 'consumer_byte_rate');
      await alter('ip=10.0.0.1', '-d', 'connection_creation_rate');
      assert.deepEqual(await cli.json(['configs', 'describe', 'client']), []);
    },
  },
];

/** Test cases for `odradek configs` that need a broker with `broker-logger` resources. */
export const loggersCases: readonly CliCase[] = [
  {
    title: "changes and resets a logger's level",
    async run(cli) {
      const name = 'kafka.server.KafkaApis';
      const level = async () => (await valueAndSourceOf(cli, 'broker-logger', '1', name))?.[0];
      const before = await level();
      await cli.text(['configs', 'alter', 'broker-logger', '1', '-c', `${name}=TRACE`]);
      assert.equal(await level(), 'TRACE');
      await cli.text(['configs', 'alter', 'broker-logger', '1', '-d', name]);
      assert.equal(await level(), before);
    },
  },
];
