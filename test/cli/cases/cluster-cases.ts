import assert from 'node:assert/strict';
import type { CliCase } from '../../harness/clients/cli.ts';

interface LogDir {
  readonly broker: number;
  readonly offline: boolean;
  readonly usableBytes: number;
  readonly replicas: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly sizeBytes: number;
  }[];
}

/** Test cases for `odradek cluster` and `odradek log-dirs`. */
export const clusterCases: readonly CliCase[] = [
  {
    title: "describes the cluster's brokers, features and quorum",
    async run(cli) {
      const described = await cli.text(['cluster']);
      assert.match(described, /^cluster \S{22}, controller 1$/m);
      const address = cli.bootstrap.replaceAll('.', String.raw`\.`);
      assert.match(described, new RegExp(String.raw`^ +1 +broker, controller +${address} +- +active$`, 'm'));
      assert.match(described, /^ +metadata\.version +33 \(4\.4-IV2\) +7 \(3\.3-IV3\) to 33 \(4\.4-IV2\)$/m);
      assert.match(described, /^ +group\.version +1 +0 to 1$/m);
      assert.match(described, /^quorum {2}leader 1, epoch \d+, high watermark \d+$/m);
      assert.match(described, /^ +1 +leader +\d+ +0 +\d+ s ago/m);
      const { controllerId, quorum } = (await cli.json(['cluster'])) as {
        readonly controllerId: number;
        readonly quorum: {
          readonly leaderId: number;
          readonly replicas: readonly { readonly role: string }[];
        };
      };
      assert.deepEqual(
        [controllerId, quorum.leaderId, quorum.replicas.map(({ role }) => role)],
        [1, 1, ['leader']],
      );
    },
  },
  {
    title: 'rejects invalid voter changes and unregistering a live or unknown broker, and says why',
    async run(cli) {
      const stderrOfFailure = async (...args: string[]) => {
        const { code, stderr } = await cli.failure(['cluster', ...args]);
        assert.equal(code, 1, args.join(' '));
        return stderr;
      };
      assert.match(
        await stderrOfFailure('remove-controller', '1'),
        /^odradek: cannot remove controller 1 because it is the only voter; add /,
      );
      assert.match(
        await stderrOfFailure('remove-controller', '5'),
        /: controller 5 is not a voter; current voters: 1\n$/,
      );
      assert.match(await stderrOfFailure('add-controller', '1'), /: controller 1 is already a voter\n$/);
      assert.match(
        await stderrOfFailure('add-controller', '5'),
        /: node 5 is not an observer of the quorum; start it /,
      );
      assert.match(
        await stderrOfFailure('unregister', '5'),
        /: broker 5 is not registered; registered brokers: 1\n$/,
      );
      const liveBrokerError = await stderrOfFailure('unregister', '1');
      assert.ok(
        liveBrokerError.startsWith(`odradek: broker 1 at ${cli.bootstrap} is active or `),
        liveBrokerError,
      );
      const forcedError = await stderrOfFailure('unregister', '5', '1', '--force');
      assert.match(forcedError, /broker 5 is not registered/);
    },
  },
  {
    title: 'an invalid subcommand, argument or option is a usage error',
    async run(cli) {
      const usageErrors: readonly (readonly [args: string, message: RegExp])[] = [
        [
          'remove-controler 3',
          /unknown command "remove-controler" for "odradek cluster" \(did you mean remove-controller\?\)/,
        ],
        ['add-controller x', /: invalid node "x": expected an integer/],
        [
          'add-controller 3 --directory-id 1',
          /invalid --directory-id "1": use the directory\.id .* meta\.properties/,
        ],
        ['add-controller 3 --endpoint host:1', /invalid --endpoint "host:1": expected .*CONTROLLER:\/\//],
        [
          'add-controller 3 4 --endpoint C://h:1',
          /apply to a single controller; add controllers one at a time/,
        ],
        [
          '--bootstrap-controller 127.0.0.1',
          /--bootstrap-server and --bootstrap-controller are mutually exclusive/,
        ],
      ];
      for (const [args, message] of usageErrors) {
        const { code, stderr } = await cli.failure(['cluster', ...args.split(' ')]);
        assert.equal(code, 2, args);
        assert.match(stderr, message);
      }
    },
  },
  {
    title: 'log-dirs shows disk usage and lists partitions, largest first',
    async run(cli) {
      for (const [topic, length] of [
        ['small', 3000],
        ['large', 900_000],
      ] as const) {
        await cli.text(['topics', 'create', topic]);
        await cli.text(['produce', topic, '--whole'], { input: 'x'.repeat(length) });
      }
      const [directory, ...others] = (await cli.json(['log-dirs', '--topic', 'small,large'])) as LogDir[];
      assert.deepEqual(others, []);
      assert.deepEqual(
        directory?.replicas.map(({ topic }) => topic),
        ['large', 'small'],
      );
      assert.ok((directory.replicas[0]?.sizeBytes ?? 0) > 900_000 && directory.usableBytes > 0);
      const text = await cli.text(['log-dirs', '--broker', '1', '-t', 'small', '-t', 'large']);
      assert.match(text, /^broker 1 {2}\/.* {2}882 KiB in 2 partitions, .+ of .+ free\n/);
      assert.match(text, /\n {2}large +0 +879 KiB +0\n {2}small +0 +3 KiB +0\n$/);
      assert.match(await cli.text(['log-dirs', '--summary']), /^broker 1 .* free\n$/);
      const { code, stderr } = await cli.failure(['log-dirs', '--broker', '3']);
      assert.deepEqual([code, stderr], [1, 'odradek: broker 3 not found; available brokers: 1\n']);
    },
  },
];
