/**
 * A script that exercises the CLI commands and each of their options. A released build's output is stored as
 * a fixture.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { run } from '../harness/run.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { prepareGatewayBroker } from './gateway-broker.ts';
import { prepareBroker } from './write-directories.ts';

/** A command line to run. */
export interface Step {
  /** Arguments separated by spaces. `~` represents a space within an argument. */
  readonly line: string;
  /** Written to standard input. */
  readonly input?: string;
}

export interface StepResult extends Step {
  readonly code: number | null;
  /**
   * The parsed values for `--json`, the raw text for `consume` and `--export`, and null for human-readable
   * output.
   */
  readonly output: unknown;
}

/** Files created in the working directory before the steps run. */
const FILES: Readonly<Record<string, string>> = {
  'lines.txt': 'from a file\nin two lines\n',
  'offsets.csv': 't,0,1\nt,1,0\n',
  'plan.json': '{"version":1,"partitions":[{"topic":"s","partition":0,"replicas":[1]}]}',
  'money.proto': 'syntax = "proto3"; message Money { int32 cents = 1; }',
  'payment.proto': 'syntax = "proto3"; import "money.proto"; message Payment { Money amount = 1; }',
  'records.jsonl': ['a', 'b']
    .map(
      (key) =>
        `{"key":"${key}","value":"first ${key}","partition":0,"timestampMs":1767225600000,"headers":[{"key":"h","value":"x"}]}\n`,
    )
    .join(''),
  'password.txt': 'secret\n',
  'client.properties': 'security.protocol=PLAINTEXT\n',
  'server.properties': [
    'process.roles=broker,controller',
    'node.id=1',
    'listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093',
    'controller.listener.names=CONTROLLER',
    'controller.quorum.bootstrap.servers=127.0.0.1:9093',
    'log.dirs=formatted',
  ].join('\n'),
};

/** JSON keys whose values vary between runs or are human-readable text. Only their type is compared. */
const VOLATILE =
  /^(error|findings|topicId|clusterId|timestampMs|memberId|host|address|coordinator|epoch|leaderEpoch|port|path|directoryId|\w+(Time|time|Timestamp|Fetch|CaughtUp)Ms|totalBytes|usableBytes)$/;
const TIMEOUT_MS = 60_000;
/** Commands that do not connect to a broker. */
const OFFLINE = /^(start|format|random-uuid|certificates|profile|completion|schemas)\b/;
const USES_REGISTRY = /^(schemas |produce .*-schema|replay .*-schema|consume .*(--decode|-schema))/;
const UUID = 'q1Sh-9_ISia_zwGINzRvyQ';

/** Settings of the broker that the steps run against. */
const STEP_BROKER_SETTINGS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};

const JSON_RECORDS = [
  {
    key: 'a',
    value: 'first',
    partition: 0,
    timestampMs: 1_767_225_600_000,
    headers: [{ key: 'h', value: 'x' }],
  },
  { key: 'b', valueBase64: '/w==', partition: 0, timestampMs: 1_767_225_601_000, headers: [] },
  { key: null, value: null, partition: 1, timestampMs: 1_767_225_602_000 },
];

const FORMAT_OPTIONS =
  '--logical-types --schema-context . --key-format schema --key-subject money --key-message Money ' +
  '--value-format schema --value-subject s-value --value-message Payment';
const RANGE_OPTIONS = '-p 0 -o 0 --end-offset 2 --grep a --key a --filter offset>=0';
const TIME_OPTIONS = '--since 2026-01-01T00:00:00Z --until 2026-01-02T00:00:00Z';
const WRITE_OPTIONS = '--partitioning keep --timestamps keep -z gzip --rate 1000 --yes';
const MIRROR_OPTIONS =
  '--source SOURCE --source-config client.properties --topic _schemas --exclude-topic x --group g.* ' +
  '--exclude-group x --skip-expired x --throttle 50MB --sync-interval 1s --replication-factor 1 ' +
  '--topic-config segment.ms=600000 --retention source --set topic.config.flush.ms=1000';

/** `SOURCE` stands for the address of a second cluster. */
export const STEPS: readonly Step[] = [
  { line: 'topics create t -p 3 -r 1 -c retention.ms=-1 --config min.insync.replicas=1 --json' },
  { line: 'topics create t --if-not-exists --json' },
  { line: 'topics create t' },
  { line: 'topics create u v --partitions 2 --replication-factor 1 --dry-run --json' },
  { line: 'topics create u v --partitions 2 --json' },
  { line: 'topics list --json' },
  { line: 'topics list --internal' },
  { line: 'topics describe t --json' },
  { line: 'topics describe --internal --all-configs' },
  { line: 'topics describe none --json' },
  { line: 'produce t --json', input: JSON_RECORDS.map((record) => `${JSON.stringify(record)}\n`).join('') },
  {
    line: 'produce t -K : -p 2 -H a=b --header c=d -Z -a 1 -z gzip --linger 1ms --timeout 20s',
    input: 'k:v\nk:\n',
  },
  { line: 'produce t --key-separator : --empty-is-null --acks all --compression zstd -p 2', input: 'l:w\n' },
  { line: 'produce t -f lines.txt --whole -k whole --partition 1 --compression lz4' },
  { line: 'produce t --file lines.txt --key lines --partition 1 --compression snappy --acks 0' },
  { line: 'produce t --acks 5', input: 'x\n' },
  { line: 'consume t -p 0 --json' },
  { line: 'consume t --partition 1 -o earliest -n 2 -f %t|%p|%o|%k|%K|%s|%S|%h|%%\\n' },
  { line: 'consume t -p 0 --offset 1 --format %o~%T\\n' },
  { line: 'consume t -p 2 --newest 1 --isolation read_committed' },
  { line: 'consume t -p 0 --since 2026-01-01T00:00:01 --format %o\\n' },
  { line: 'consume t -p 0 --follow --max-messages 1 --format %k\\n' },
  { line: 'consume t -p 0 -F -n 1 -f %k\\n' },
  { line: 'consume t --group g --session-timeout 10s --json -n 20 --timeout 20s' },
  { line: 'consume u -g h --max-messages 1' },
  { line: 'groups list --json' },
  { line: 'groups list --state Empty --type classic --json' },
  { line: 'groups describe g --json' },
  { line: 'groups describe g --members --json' },
  { line: 'groups describe g --offsets --json' },
  { line: 'groups describe' },
  { line: 'groups reset-offsets g -t t --to-earliest --json' },
  { line: 'groups reset-offsets g --all-topics --to-latest --export' },
  { line: 'groups reset-offsets g --topic t:0,1 --to-offset 1 --execute --json' },
  { line: 'groups reset-offsets g --topic t:0 --to-current --json' },
  { line: 'groups reset-offsets g --topic t:0 --shift-by=-1 --json' },
  { line: 'groups reset-offsets g --topic t:0 --to-datetime 2026-01-01T00:00:01 --json' },
  { line: 'groups reset-offsets g --topic t:0 --by-duration 1ms --json' },
  { line: 'groups reset-offsets g --from-file offsets.csv --execute --json' },
  { line: 'groups delete-offsets g --topic t:0 --yes --json' },
  { line: 'groups delete g h' },
  { line: 'groups delete g h -y --json' },
  { line: 'topics delete u --yes --json' },
  { line: 'topics delete u v --if-exists -y --json' },
  { line: 'topics delete u --yes' },
  { line: 'topics create w -p 2 -c retention.ms=-1 --command-config client.properties --json' },
  { line: 'topics list ^w --json' },
  { line: 'topics describe w --json' },
  { line: 'topics describe --regex w.* --under-replicated --under-min-isr --at-min-isr --unavailable' },
  {
    line: 'topics alter w.* --regex --if-exists -p 3 -c segment.ms=600000 -d flush.ms --append-config cleanup.policy=compact --dry-run --json',
  },
  { line: 'topics alter w --partitions 3 --subtract-config cleanup.policy=compact --json' },
  { line: 'produce w -p 0 --raw --transactional-id tx --transaction-duration 1m', input: 'a\r\nb\n' },
  { line: 'produce w -p 1 --encoding windows-1252', input: 'c\nd\ne\n' },
  { line: 'produce t --json --repartition', input: '{"key":"k","value":"v","partition":9}\n' },
  { line: 'consume w -p 0 --rack a --isolation read_committed -n 2 --follow --format %S\\n' },
  {
    line: 'transactions list --state CompleteCommit,PrepareCommit --producer-id 0,1 --older-than 1h --match t.*',
  },
  { line: 'transactions list --json' },
  { line: 'transactions describe tx --json' },
  { line: 'transactions producers w:0 --json' },
  { line: 'transactions find-hanging w --older-than 1h --json' },
  { line: 'transactions abort w:0 0 --yes' },
  { line: 'topics trim w:1 --offset 1 --yes --json' },
  { line: 'topics trim w:1 --before 2026-01-01T00:00:00 --dry-run --json' },
  { line: 'topics trim w:1 --all --dry-run --json' },
  { line: 'topics trim --from-file offsets.csv --dry-run --json' },
  { line: 'topics offsets w --at 2026-01-01T00:00:00 --json' },
  { line: 'topics elect-leaders --all --unclean --yes --json' },
  { line: 'topics reassign w --brokers 1 -r 1 --throttle 1000000 --no-wait --json' },
  { line: 'topics reassign --all --away-from 1 --dry-run' },
  { line: 'topics reassign --internal --json' },
  { line: 'topics reassign --status --json' },
  { line: 'topics reassign w --cancel --json' },
  { line: 'log-dirs --broker 1 --topic w --json' },
  { line: 'log-dirs --summary' },
  {
    line: 'configs alter topic w -c segment.ms=600000 -d flush.ms --append-config cleanup.policy=compact --json',
  },
  { line: 'configs alter topic w --subtract-config cleanup.policy=compact --dry-run --json' },
  { line: 'configs describe topic w --all --config segment.ms --json' },
  { line: 'topics delete --regex w.* --yes --json' },
  { line: 'acls add topic app- --prefixed --user anna --operation read,write --json' },
  { line: 'acls add group g -u bert -o read --host 192.0.2.7 --deny --json' },
  { line: 'acls list topic app- --prefixed --user anna --operation read --json' },
  { line: 'acls list --host 192.0.2.7 --deny --json' },
  { line: 'acls remove topic app- --prefixed --user anna --operation write --yes --json' },
  { line: 'acls remove group g --user bert --host 192.0.2.7 --deny --yes --json' },
  { line: 'users add anna --password-file password.txt --mechanism SCRAM-SHA-256 --iterations 8192 --json' },
  { line: 'users list --json' },
  { line: 'users remove anna --mechanism SCRAM-SHA-256 --yes --json' },
  { line: 'quotas set user=anna client-id=app producer_byte_rate=1000000 --json' },
  { line: 'quotas set ip=192.0.2.7 connection_creation_rate=20 --dry-run --json' },
  { line: 'quotas remove user=anna client-id=app --dry-run --json' },
  { line: 'quotas list --json' },
  { line: 'cluster' },
  {
    line: `cluster add-controller 2 --directory-id ${UUID} --endpoint CONTROLLER://127.0.0.1:9093 --dry-run`,
  },
  { line: 'cluster remove-controller 2 --force --dry-run' },
  { line: 'cluster unregister 2 --force' },
  { line: 'cluster upgrade group.version=0 --downgrade --dry-run --json' },
  { line: 'random-uuid' },
  { line: 'completion bash' },
  { line: 'certificates node --directory certificates --host broker.example --days 7 --force' },
  {
    line: `format -c server.properties -t ${UUID} --standalone -r 4.0 -f group.version=1 -S SCRAM-SHA-512=[name=anna,password=secret]`,
  },
  { line: `format -c server.properties -t ${UUID} --no-initial-controllers --ignore-formatted` },
  {
    line: `format -c server.properties -t ${UUID} --initial-controllers 1@127.0.0.1:9093:${UUID} --set log.dirs=listed`,
  },
  { line: 'profile create local -b 127.0.0.1:9092 -c client.id=tour --from-file client.properties --force' },
  { line: 'profile list --json' },
  { line: 'profile show local --json' },
  { line: 'profile use --none' },
  { line: 'topics list --profile local --json' },
  { line: 'profile delete local' },
  { line: 'start --check --nodes 3 --racks a,b' },
  { line: 'start --check --secure' },
  { line: 'topics list -X security.protocol=PLAINTEXT --json' },
  { line: 'topics create s -p 1 --json' },
  { line: 'topics reassign --from-file plan.json --dry-run --json' },
  { line: 'topics reassign --remove-throttle --json' },
  { line: 'cluster health --json' },
  { line: 'cluster rebalance --throttle 1000000 --dry-run --no-wait --yes --json' },
  { line: 'cluster decommission 1 --throttle 1000000 --dry-run --no-wait --yes' },
  { line: 'cluster unregister-controller 1' },
  { line: 'acls add topic s --user anna --operation read --allow --dry-run --json' },
  { line: 'acls list --allow --json' },
  { line: 'acls remove topic app- --prefixed --user anna --allow --dry-run --json' },
  { line: 'schemas register money money.proto --json' },
  {
    line: 'schemas register s-value payment.proto --type protobuf -r money.proto=money:1 --normalize --json',
  },
  {
    line: 'schemas check s-value payment.proto --type protobuf -r money.proto=money:1 --normalize --against 1 --json',
  },
  { line: 'schemas mode old --set import --force --json' },
  { line: 'schemas register old money.proto --id 1 --schema-version 3 --json' },
  { line: 'schemas mode old --reset --json' },
  { line: 'schemas compatibility old --set full --json' },
  { line: 'schemas compatibility old --reset --json' },
  { line: 'schemas delete old --yes --json' },
  { line: 'schemas list --prefix o --deleted --json' },
  { line: 'schemas versions old --deleted --json' },
  { line: 'schemas describe old 3 --deleted --json' },
  { line: 'schemas get old 3 --deleted --json' },
  { line: 'schemas get --id 2 --json' },
  { line: 'schemas delete old --permanent --yes --json' },
  {
    line: 'produce s -K = --schema --schema-message Payment --key-schema-file money.proto --key-schema-message Money',
    input: '{"cents":1}={"amount":{"cents":2}}\n',
  },
  {
    line: 'produce s -K = --schema-subject money --schema-version 1 --key-schema',
    input: '{"cents":3}={"cents":4}\n',
  },
  {
    line: 'produce s -K = --schema-id 1 --key-schema-subject money --key-schema-version 1',
    input: '{"cents":5}={"cents":6}\n',
  },
  { line: 'produce w2 -K = --schema-file money.proto --key-schema-id 1', input: '{"cents":7}={"cents":8}\n' },
  { line: 'consume s --from-beginning --decode --json' },
  { line: 'consume s --decode-only value' },
  { line: 'groups reset-offsets q --type share --topic s --to-earliest --execute --json' },
  { line: 'consume s --share-group q --release -n 1 --format %o\\n' },
  { line: 'consume s --share-group q --reject -n 3 --idle-timeout 30s --format %o\\n' },
  { line: 'groups describe q --offsets --json' },
  { line: 'start --check --console --console-port 8181 --schema-registry --schema-registry-port 8182' },
  // The keystore does not exist, which ends the command after its options have been accepted.
  {
    line: 'console --host 127.0.0.1 -p 0 --read-only --path-prefix /k --allowed-hosts a --tls-keystore none.p12 --schema-registry --schema-registry-port 0 --schema-registry-topic r',
  },
  { line: 'start --check --host 127.0.0.1 --topics a,b --workers 2 --remote-storage .' },
  { line: 'schemas register money money.proto --encoding utf-8 --json' },
  { line: 'schemas check money money.proto --encoding utf-8 --json' },
  { line: 'topics create from to -p 1 -c retention.ms=-1 --json' },
  {
    line: 'replay import records.jsonl --to from --encoding utf-8 --no-logical-types ' + WRITE_OPTIONS,
  },
  { line: 'replay import records.jsonl --to s --schema --key-schema --logical-types --dry-run' },
  { line: `replay copy from --to to ${RANGE_OPTIONS} ${WRITE_OPTIONS}` },
  { line: `replay copy s --to to ${TIME_OPTIONS} ${FORMAT_OPTIONS} --dry-run` },
  {
    line: `replay record from -p 0 -o 0 --to to --set-key k --set-value v --set-header n=1 --remove-header h ${WRITE_OPTIONS}`,
  },
  { line: `replay record s -p 0 -o 0 --tombstone ${FORMAT_OPTIONS} --dry-run` },
  { line: `replay dead-letters from --to to ${RANGE_OPTIONS} ${WRITE_OPTIONS} --dry-run` },
  { line: `replay dead-letters s ${TIME_OPTIONS} ${FORMAT_OPTIONS} --dry-run` },
  ...['record from -p 0 -o 0', 'copy from', 'dead-letters from', 'import records.jsonl'].map((command) => ({
    line: `replay ${command} --to to --resume malformed --yes`,
  })),
  { line: 'consume to -f %o|%T|%k|%s\\n' },
  { line: `consume from ${TIME_OPTIONS} --grep first --oldest-first --field key --field offset --csv` },
  { line: 'consume from --filter offset>0 --newest-first --skip-errors -f %o\\n' },
  { line: 'consume from --key a --latest' },
  { line: 'consume from -g filtered --key a --discard-unmatched -n 1' },
  { line: `consume s ${FORMAT_OPTIONS} -n 1` },
  { line: 'produce to -K = --key-format int32 --value-format hex', input: '7=ff00\n' },
  { line: 'produce s --schema --schema-message Payment --schema-context . --logical-types', input: '{}\n' },
  { line: 'produce s --schema --schema-message Payment --no-logical-types', input: '{}\n' },
  { line: 'groups describe filtered --time-lag' },
  { line: 'top --by client,topic --sort out --principal User:ANONYMOUS --client c --topic t --once' },
  { line: 'top --replication -n 1 --window 1s --interval 1s --once' },
  { line: 'policies set p topics=p-* partitions.max=2 --dry-run --json' },
  { line: 'policies set p topics=p-* partitions.max=2 --json' },
  { line: 'policies list --json' },
  { line: 'policies check --json' },
  { line: 'policies delete p --dry-run --json' },
  { line: 'cluster balancer --mode advise' },
  { line: 'cluster balancer --end-drain 1' },
  { line: 'cluster maintenance enter 1 --max-wait 1s --allow-unavailable' },
  { line: 'cluster maintenance status --allow-unavailable' },
  { line: 'cluster maintenance leave 1 --max-wait 1s --no-wait' },
  { line: `mirror check ${MIRROR_OPTIONS}` },
  { line: `mirror create m ${MIRROR_OPTIONS}` },
  { line: 'mirror alter m --unset throttle.bytes.per.second' },
  { line: `mirror alter m ${MIRROR_OPTIONS}` },
  // These fail, because this source is neither a bucket nor a former mirror.
  { line: 'mirror check --source SOURCE --acls User:.* --failback --backup none' },
  { line: 'mirror create n --source SOURCE --acls User:.* --failback --backup none' },
  { line: 'mirror alter n --acls User:.* --failback' },
  { line: 'mirror status m --wait --timeout 30s' },
  { line: 'mirror verify m --topic _schemas --source SOURCE --source-config client.properties' },
  { line: 'mirror pause m --topic _schemas' },
  { line: 'mirror resume m --topic _schemas --accept-loss --yes' },
  { line: 'mirror promote n --topic _schemas --dry-run --yes' },
  { line: 'mirror failover m --topic _schemas --dry-run --yes' },
  { line: 'mirror delete m --delete-topics --yes' },
];

/** Runs the steps with a checkout's CLI against a new broker of that checkout. */
export async function runSteps(steps: readonly Step[], checkout: string): Promise<StepResult[]> {
  const { path, remove } = temporaryDirectory('commands');
  for (const [name, content] of Object.entries(FILES)) writeFileSync(join(path, name), content);
  const broker = await prepareBroker(checkout, join(path, 'data'), STEP_BROKER_SETTINGS);
  // The registry has its own broker, so that its topic and producer ID do not appear in the output.
  const registry = await prepareGatewayBroker(checkout, join(path, 'registry'), {});
  try {
    await Promise.all([broker.start(), registry.start()]);
    const results: StepResult[] = [];
    for (const { line, input } of steps) {
      const commandWords = line
        .split(' ')
        .map((word) => (word === 'SOURCE' ? registry.broker.bootstrap : word.replaceAll('~', ' ')));
      const args = [join(checkout, 'dist/odradek.mjs'), ...commandWords];
      if (!OFFLINE.test(line)) args.push('--bootstrap-server', broker.bootstrap);
      if (USES_REGISTRY.test(line)) args.push('--schema-registry-url', registry.registryUrl);
      const stdin = input === undefined ? {} : { input };
      const { code, stdout } = await run(process.execPath, args, {
        timeoutMs: TIMEOUT_MS,
        cwd: path,
        env: { HOME: path, XDG_CONFIG_HOME: path, ODRADEK_SCHEMA_REGISTRY_URL: registry.registryUrl },
        expectCodes: 'any',
        ...stdin,
      });
      results.push({ line, ...stdin, code, output: outputOf(commandWords, stdout) });
    }
    return results;
  } finally {
    await Promise.all([broker.dispose(), registry.broker.dispose()]);
    remove();
  }
}

function outputOf(commandWords: readonly string[], stdout: string): unknown {
  if (commandWords.includes('--json'))
    return maskVolatile(commandWords[0] === 'consume' ? recordsOf(stdout) : valuesOf(stdout));
  return commandWords[0] === 'consume' || commandWords.includes('--export') ? stdout : null;
}

/** Parses records and sorts them by partition and offset, because partitions are consumed in any order. */
function recordsOf(stdout: string): unknown {
  const sortKey = (line: string) => {
    const { partition, offset } = JSON.parse(line) as { partition: number; offset: number };
    return partition * 1_000_000 + offset;
  };
  const lines = stdout.trimEnd().split('\n');
  return lines.sort((a, b) => sortKey(a) - sortKey(b)).map((line): unknown => JSON.parse(line));
}

/** Parses output that is either one JSON object per line or a single JSON value. */
function valuesOf(stdout: string): unknown {
  const lines = stdout.split('\n').filter((line) => line !== '');
  const isJsonLines = lines.every((line) => line.startsWith('{') && line.endsWith('}'));
  return isJsonLines ? lines.map((line): unknown => JSON.parse(line)) : JSON.parse(stdout);
}

/** Replaces volatile values with their type names. */
function maskVolatile(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(maskVolatile);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => [
      name,
      VOLATILE.test(name) || (name === 'assignmentEpoch' && member !== null)
        ? typeof member
        : maskVolatile(member),
    ]),
  );
}
