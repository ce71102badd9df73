/** Defines `odradek log-dirs`, which shows disk usage by log directory and partition. */
import { Command } from 'commander';
import type { Admin } from '../../client/admin/admin.ts';
import {
  describeLogDirs,
  type LogDirDescription,
  type LogDirReplica,
} from '../../client/admin/cluster-description.ts';
import { checkBrokersExist, parseConfigResources } from '../configs/resources.ts';
import { ResourceType } from '../../client/admin/configs.ts';
import { collectValues, type ConnectionFlags, withConnectionOptions } from '../command-options.ts';
import { withSession, type Session } from '../session.ts';
import { formatTable } from '../output/table.ts';
import { pluralize, formatBytes } from '../../base/units.ts';
import { type Example, withExamples } from '../help-examples.ts';
import { sizeCell } from '../topics/tiering.ts';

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
  const command = withConnectionOptions(new Command('log-dirs'))
    .description(
      'Show disk usage for each log directory, with the size and offset lag of each replica (largest first).',
    )
    .option('--broker <id,...>', 'show only these brokers', collectValues)
    .option('-t, --topic <topic,...>', 'show only partitions of these topics', collectValues)
    .option('-s, --summary', 'show directory totals only')
    .allowExcessArguments(false)
    .action(printLogDirs);
  return withExamples(command, EXAMPLES);
}

interface BrokerLogDir extends LogDirDescription {
  readonly broker: number;
}

async function printLogDirs(flags: LogDirsFlags): Promise<void> {
  const requestedBrokers = parseConfigResources(ResourceType.BROKER, parseListOption(flags.broker) ?? []);
  const topics = parseListOption(flags.topic);
  await withSession(flags, async (session) => {
    await checkBrokersExist(session, requestedBrokers);
    const brokers =
      requestedBrokers.length > 0
        ? requestedBrokers.map(({ name }) => Number(name))
        : await listBrokerIds(session.admin);
    const logDirs: BrokerLogDir[] = [];
    for (const broker of brokers)
      for (const { replicas, ...directory } of await describeLogDirs(session.admin, broker)) {
        const selected = replicas.filter(({ topic }) => topics?.includes(topic) ?? true);
        logDirs.push({ broker, ...directory, replicas: selected.sort(bySize) });
      }
    if (session.json) session.out(JSON.stringify(logDirs.map(toJson), null, 2));
    else
      for (const [i, logDir] of logDirs.entries()) printLogDir(session, logDir, { flags, isFirst: i === 0 });
  });
}

/** Flattens the comma-separated values of a repeatable option. Returns null if the option is not set. */
function parseListOption(values: readonly string[] | undefined): string[] | null {
  return values?.flatMap((text) => text.split(',')).map((item) => item.trim()) ?? null;
}

async function listBrokerIds(admin: Admin): Promise<number[]> {
  const { brokers } = await admin.describeCluster();
  return brokers.map(({ nodeId }) => nodeId).sort((a, b) => a - b);
}

function bySize(a: LogDirReplica, b: LogDirReplica): number {
  if (a.sizeBytes !== b.sizeBytes) return b.sizeBytes - a.sizeBytes;
  return a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1;
}

function toJson({ replicas, error, isCordoned, ...directory }: BrokerLogDir) {
  return {
    ...directory,
    cordoned: isCordoned,
    offline: error !== null,
    error: error?.message ?? null,
    replicas,
  };
}

function printLogDir(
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
  const sizeBytes = replicas.reduce((sum, replica) => sum + replica.sizeBytes, 0);
  const freeSpace =
    usableBytes === null || totalBytes === null
      ? ''
      : `, ${formatBytes(usableBytes)} of ${formatBytes(totalBytes)} free`;
  const state = directory.isCordoned ? ', cordoned' : '';
  session.out(
    `broker ${broker}  ${path}  ${formatBytes(sizeBytes)} in ${pluralize(replicas.length, 'partition')}${freeSpace}${state}`,
  );
  if (flags.summary === true || replicas.length === 0) return;
  const sizes = replicas.map((replica) => formatBytes(replica.sizeBytes));
  const width = Math.max(...sizes.map((text) => text.length));
  const isTiered = replicas.some(({ tiering }) => tiering !== undefined);
  const rows = replicas.map(({ topic, partition, lag, isFuture, tiering }, i) => [
    topic,
    partition,
    sizes[i]?.padStart(width) ?? '',
    lag,
    ...(isTiered ? [sizeCell(tiering?.remoteBytes)] : []),
    ...(replicas.some((replica) => replica.isFuture) ? [isFuture ? 'future' : 'current'] : []),
  ]);
  // The REPLICA column appears only while a replica is being moved to this directory.
  const header = ['TOPIC', 'PARTITION', 'SIZE', 'LAG', ...(isTiered ? ['REMOTE'] : []), 'REPLICA'].slice(
    0,
    rows[0]?.length,
  );
  for (const line of formatTable(header, rows)) session.out(`  ${line}`);
}
