/**
 * A script that exercises the CLI commands and each of their options. A released build's output is stored as
 * a fixture.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { run } from '../harness/run.ts';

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
  /^(error|topicId|clusterId|timestampMs|memberId|host|address|coordinator|epoch|leaderEpoch|port|path|directoryId|\w+(Time|time|Timestamp|Fetch|CaughtUp)Ms|totalBytes|usableBytes)$/;
const TIMEOUT_MS = 60_000;
/** Commands that do not connect to a broker. */
const OFFLINE = /^(start|format|random-uuid|certificates|profile|completion)\b/;
const UUID = 'q1Sh-9_ISia_zwGINzRvyQ';

/** Settings of the broker that the steps run against. */
export const STEP_BROKER_SETTINGS = {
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

/**
 * A release may only append steps, so that one run of the newest list can be compared with the output of
 * every release.
 */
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
];

/**
 * Runs the steps with a checkout's CLI against a broker that has no topics.
 * @param directory an empty working directory
 */
export async function runSteps(
  steps: readonly Step[],
  checkout: string,
  { bootstrap, directory }: { readonly bootstrap: string; readonly directory: string },
): Promise<StepResult[]> {
  for (const [name, content] of Object.entries(FILES)) writeFileSync(join(directory, name), content);
  const results: StepResult[] = [];
  for (const { line, input } of steps) {
    const commandWords = line.split(' ').map((word) => word.replaceAll('~', ' '));
    const connection = OFFLINE.test(line) ? [] : ['--bootstrap-server', bootstrap];
    const args = [join(checkout, 'dist/odradek.mjs'), ...commandWords, ...connection];
    const { code, stdout } = await run(process.execPath, args, {
      timeoutMs: TIMEOUT_MS,
      cwd: directory,
      env: { HOME: directory, XDG_CONFIG_HOME: directory },
      expectCodes: 'any',
      ...(input === undefined ? {} : { input }),
    });
    results.push({
      line,
      ...(input === undefined ? {} : { input }),
      code,
      output: outputOf(commandWords, stdout),
    });
  }
  return results;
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
      VOLATILE.test(name) ? typeof member : maskVolatile(member),
    ]),
  );
}
