/** Command lines for Kafka's scripts, with the results that both Odradek and the real scripts must give. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { startTarget } from '../../harness/brokers/interop-target.ts';
import type { RunOptions, RunResult } from '../../harness/run.ts';

export type ScriptRunner = (
  script: string,
  args: readonly string[],
  options: RunOptions,
) => Promise<RunResult>;

/** `@` stands for the connection options. The result is the standard output or a failure's code. */
type Step = readonly [commandLine: string, result: string | RegExp | 1, input?: string];

const each = (option: string, values: string): string => values.replaceAll(/\S+/g, `${option} $&`);

const aclsOf = (resource: string, operation: string): string =>
  `Current ACLs for resource \`ResourcePattern(${resource})\`:\n` +
  `\t(principal=User:ben, host=*, operation=${operation}, permissionType=ALLOW)\n\n`;

const STEPS: readonly Step[] = [
  ['topics @ --create --topic ab --partitions 1 --config retention.ms=86400000', 'Created topic ab.\n'],
  ['topics @ -create --topic=abc --replica-assignment 1,1 stray', 'Created topic abc.\n'],
  ['topics @ --create --topic ab', 1],
  ['topics @ --create --topic ab --if-not-exists', ''],
  ['topics @ --alter --topic ab. --partitions 3', ''],
  ['topics @ --describe --topic a', 1],
  [
    'topics @ --describe --topic ab',
    /^Topic: ab\tTopicId: \S{22}\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: min.insync.replicas=1,retention.ms=86400000\n\tTopic: ab\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr: \tLastKnownElr: \n$/,
  ],
  [
    'broker-api-versions @',
    /^\S+ \(id: 1 rack: null isFenced: false\) -> \(\n\tProduce\(0\): 0 to 13 \[usable: 13\],\n/,
  ],
  ['cluster cluster-id @', /^Cluster ID: \S{22}\n$/],
  [
    'metadata-quorum @ describe --status',
    /^ClusterId: {14}\S{22}\nLeaderId: {15}1\n.*\nMaxFollowerLagTimeMs: {3}0\nCurrentVoters: +\[\{"id": 1.*\nCurrentObservers: +\[\]\n$/s,
  ],
  [
    `console-producer @ --topic ab ${each('--reader-property', 'parse.key=true parse.headers=true key.separator== null.marker=N headers.separator=(,)')}`,
    '',
    'h:1,i:N\tk=v=w\rN\tN=N\n',
  ],
  [
    `console-consumer @ --include a. --group f --from-beginning --max-messages 2 ${each('--formatter-property', 'print.key=true print.headers=true print.offset=true print.timestamp=true')}`,
    /^CreateTime:\d+\tOffset:0\th:1,i:null\tk\tv=w\nCreateTime:\d+\tOffset:1\tNO_HEADERS\tnull\tnull\n$/,
  ],
  ['get-offsets @ --topic-partitions ab,abc:1-,', 'ab:0:2\nabc:1:0\nabc:2:0\n'],
  // A group starts at the end, and commits that position even though it has read nothing.
  ['console-consumer @ --topic ab --group g --timeout-ms 3000', ''],
  ['consumer-groups @ --reset-offsets --group g --all-topics --shift-by -1 --execute --export', /^ab,0,1\n/],
  [
    'consumer-groups @ --reset-offsets --group g --topic ab --to-earliest',
    /^\nGROUP +TOPIC +PARTITION +NEW-OFFSET\ng +ab +0 +0\n$/,
  ],
  [
    'console-consumer @ --topic ab --group g --max-messages 1 --command-property enable.auto.commit=false',
    'null\n',
  ],
  [
    'consumer-groups @ --describe --group g',
    /^\nGROUP +TOPIC +PARTITION +CURRENT-OFFSET +LOG-END-OFFSET +LAG +CONSUMER-ID +HOST +CLIENT-ID *\ng +ab +0 +1 +2 +1 +- +- +-\s*$/,
  ],
  ['consumer-groups @ --delete --group f', /^Delet.*\bf\b/],
  ['consumer-groups @ --list', 'g\n'],
  [
    'configs @ --alter --topic ab --add-config cleanup.policy=[compact,delete] --delete-config retention.ms',
    'Completed updating config for topic ab.\n',
  ],
  ['configs @ --alter --topic ab --delete-config retention.ms', 1],
  [
    'configs @ --describe --entity-name ab --entity-type topics',
    'Dynamic configs for topic ab are:\n  cleanup.policy=compact,delete sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:cleanup.policy=compact,delete, DEFAULT_CONFIG:log.cleanup.policy=delete}\n',
  ],
  [
    'configs @ --alter --user ben --add-config SCRAM-SHA-256=[iterations=8192,password=a,b]',
    'Completed updating config for user ben.\n',
  ],
  [
    'configs @ --alter --entity-type users --entity-default --add-config producer_byte_rate=9000000',
    'Completed updating default config for users in the cluster.\n',
  ],
  [
    'configs @ --describe --entity-type users',
    "Quota configs for the default user-principal are producer_byte_rate=9000000.0\nSCRAM credential configs for user-principal 'ben' are SCRAM-SHA-256=iterations=8192\n",
  ],
  ['acls @ --add --allow-principal User:ben --consumer --topic ab --group g', /^Adding ACLs for resource/],
  [
    'acls @ --add --allow-principal User:ben --operation DescribeConfigs --topic ab --resource-pattern-type prefixed',
    /^Adding ACLs for resource/,
  ],
  ['acls @ --remove --force --topic ab', ''],
  [
    'acls @ --list --topic ab --resource-pattern-type match',
    aclsOf('resourceType=TOPIC, name=ab, patternType=PREFIXED', 'DESCRIBE_CONFIGS'),
  ],
  ['acls @ --list --group g', aclsOf('resourceType=GROUP, name=g, patternType=LITERAL', 'READ')],
  ['topics @ --delete --topic x\\-y,ab', ''],
  ['topics @ --list', '__consumer_offsets\nabc\n'],
];

/** Starts a broker and runs the steps in order. */
export async function checkKafkaScripts(t: TestContext, runScript: ScriptRunner): Promise<void> {
  const target = await startTarget(t, {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'group.initial.rebalance.delay.ms': '0',
    'offsets.topic.num.partitions': '1',
  });
  for (const [commandLine, result, input = ''] of STEPS)
    await t.test(`kafka-${commandLine}`, async () => {
      const [script = '', ...args] = commandLine
        .replace('@', `--bootstrap-server ${target.process.bootstrap}`)
        .split(' ');
      const options = { input, timeoutMs: 60_000, expectCodes: [result === 1 ? 1 : 0] };
      const { stdout } = await runScript(`kafka-${script}`, args, options);
      if (result instanceof RegExp) assert.match(stdout, result);
      else if (result !== 1) assert.equal(stdout, result);
    });
}
