/** Defines `odradek log-dirs`, which shows disk usage by log directory and partition. */
import { Command } from 'commander';
import type { Admin } from '../../client/admin.ts';
import {
  describeLogDirs,
  type LogDirDescription,
  type LogDirReplica,
} from '../../client/cluster-description.ts';
import { checkBrokers, resourcesOf } from '../configs/resources.ts';
import { ResourceType } from '../../client/configs.ts';
import { collected, type ConnectionFlags, withConnection } from '../command-options.ts';
import { inSession, type Session } from '../session.ts';
import { counted, sizeText, tableLines } from '../table.ts';
import { type Example, withExamples } from '../help-examples.ts';

const EXAMPLES: readonly Example[] = [
  ['Show the used and free space of every log directory', 'odradek log-dirs --summary'],
  ["Show the size of a topic's partitions on broker 1", 'odradek log-dirs --broker 1 --topic orders'],
];

export interface LogDirsFlags extends ConnectionFlags {
  readonly broker?: readonly string[];
  readonly topic?: readonly string[];
  readonly summary?: boolean;
}

export function logDirsCommand(): Command {
  const command = withConnection(new Command('log-dirs'))
    .description(
      'Show disk usage for each log directory, with the size and lag of its partitions (largest first).',
    )
    .option('--broker <id,...>', 'show only these brokers', collected)
    .option('-t, --topic <topic,...>', 'show only partitions of these topics', collected)
    .option('-s, --summary', 'show directory totals only')
    .allowExcessArguments(false)
    .action(printLogDirs);
  return withExamples(command, EXAMPLES);
}

interface BrokerLogDir extends LogDirDescription {
  readonly broker: number;
}

async function printLogDirs(flags: LogDirsFlags): Promise<void> {
  const named = resourcesOf(ResourceType.BROKER, listOf(flags.broker) ?? []);
  const topics = listOf(flags.topic);
  await inSession(flags, async (session) => {
    await checkBrokers(session, named);
    const brokers =
      named.length > 0 ? named.map(({ name }) => Number(name)) : await allBrokers(session.admin);
    const described: BrokerLogDir[] = [];
    for (const broker of brokers)
      for (const { replicas, ...directory } of await describeLogDirs(session.admin, broker)) {
        const wanted = replicas.filter(({ topic }) => topics?.includes(topic) ?? true);
        described.push({ broker, ...directory, replicas: wanted.sort(bySize) });
      }
    if (session.json) session.out(JSON.stringify(described.map(asJson), null, 2));
    else for (const [i, one] of described.entries()) print(session, one, { flags, isFirst: i === 0 });
  });
}

function listOf(texts: readonly string[] | undefined): string[] | null {
  return texts?.flatMap((text) => text.split(',')).map((word) => word.trim()) ?? null;
}

async function allBrokers(admin: Admin): Promise<number[]> {
  const { brokers } = await admin.describeCluster();
  return brokers.map(({ nodeId }) => nodeId).sort((a, b) => a - b);
}

function bySize(a: LogDirReplica, b: LogDirReplica): number {
  if (a.sizeBytes !== b.sizeBytes) return b.sizeBytes - a.sizeBytes;
  return a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1;
}

function asJson({ replicas, error, ...directory }: BrokerLogDir) {
  return { ...directory, offline: error !== null, error: error?.message ?? null, replicas };
}

function print(
  session: Session,
  directory: BrokerLogDir,
  { flags, isFirst }: { readonly flags: LogDirsFlags; readonly isFirst: boolean },
): void {
  const { broker, path, replicas, totalBytes, usableBytes, error } = directory;
  if (!isFirst && flags.summary !== true) session.out('');
  if (error !== null) {
    session.out(`broker ${broker}  ${path}  OFFLINE (${error.message})`);
    return;
  }
  const sizeBytes = replicas.reduce((sum, one) => sum + one.sizeBytes, 0);
  const room =
    usableBytes === null || totalBytes === null
      ? ''
      : `, ${sizeText(usableBytes)} of ${sizeText(totalBytes)} free`;
  session.out(
    `broker ${broker}  ${path}  ${sizeText(sizeBytes)} in ${counted(replicas.length, 'partition')}${room}`,
  );
  if (flags.summary === true || replicas.length === 0) return;
  const sizes = replicas.map((one) => sizeText(one.sizeBytes));
  const width = Math.max(...sizes.map((text) => text.length));
  const rows = replicas.map(({ topic, partition, lag, isFuture }, i) => [
    topic,
    partition,
    sizes[i]?.padStart(width) ?? '',
    lag,
    ...(replicas.some((one) => one.isFuture) ? [isFuture ? 'future' : 'current'] : []),
  ]);
  const head = ['TOPIC', 'PARTITION', 'SIZE', 'LAG', 'REPLICA'].slice(0, rows[0]?.length);
  for (const line of tableLines(head, rows)) session.out(`  ${line}`);
}
