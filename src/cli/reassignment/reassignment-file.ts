/** Reads and writes the JSON files of kafka-reassign-partitions.sh. */
import { partitionKey } from '../../base/partition-key.ts';
import type { ReplicaLogDir } from '../../client/admin/replica-log-dirs.ts';
import type { PartitionPlacement } from '../../placement/placement.ts';
import { UsageError } from '../command-options.ts';
import { readTextFile } from '../text-file.ts';

const VERSION = 1;
const ANY_LOG_DIR = 'any';
const MAX_INT32 = 2_147_483_647;

export interface ReassignmentFile {
  /** The selected topics or partitions, in command-line syntax. Never empty. */
  readonly topicArguments: readonly string[];
  /** Null if the file only names topics, as for Kafka's `--topics-to-move-json-file`. */
  readonly placements: readonly PartitionPlacement[] | null;
  readonly logDirs: readonly ReplicaLogDir[];
}

type JsonObject = Readonly<Record<string, unknown>>;

export function formatReassignmentFile(partitions: readonly PartitionPlacement[]): string {
  return JSON.stringify({ version: VERSION, partitions }, null, 2);
}

/** @throws BrokerError if the file is unreadable or invalid */
export function readReassignmentFile(path: string): ReassignmentFile {
  const text = readTextFile(path, '--from-file');
  try {
    return parseReassignmentFile(text);
  } catch (error) {
    if (error instanceof UsageError || error instanceof SyntaxError)
      throw new UsageError(`invalid reassignment file ${path}: ${error.message}`);
    throw error;
  }
}

/** @throws UsageError or SyntaxError */
export function parseReassignmentFile(text: string): ReassignmentFile {
  const { version = VERSION, partitions, topics } = (JSON.parse(text) ?? {}) as JsonObject;
  if (version !== VERSION) throw new UsageError(`unsupported version ${JSON.stringify(version)}`);
  if (isNonEmptyArray(partitions)) return parsePartitions(partitions);
  if (!isNonEmptyArray(topics)) throw new UsageError('expected a non-empty "partitions" or "topics" array');
  const topicArguments = topics.map((entry, i) => {
    const { topic } = (entry ?? {}) as JsonObject;
    if (typeof topic !== 'string') throw new UsageError(`topics[${i}] has no "topic"`);
    return topic;
  });
  return { topicArguments, placements: null, logDirs: [] };
}

function parsePartitions(entries: readonly unknown[]): ReassignmentFile {
  const placements = new Map<string, PartitionPlacement>();
  const logDirs: ReplicaLogDir[] = [];
  for (const [i, entry] of entries.entries()) {
    const { topic, partition, replicas, log_dirs: paths } = (entry ?? {}) as JsonObject;
    if (typeof topic !== 'string' || !isId(partition) || !isNonEmptyArray(replicas) || !replicas.every(isId))
      throw new UsageError(`partitions[${i}] needs a "topic", a "partition" and a list of "replicas"`);
    const name = `${topic}:${partition}`;
    const key = partitionKey(topic, partition);
    if (placements.has(key)) throw new UsageError(`${name} is listed more than once`);
    if (new Set(replicas).size < replicas.length) throw new UsageError(`${name} has duplicate replicas`);
    placements.set(key, { topic, partition, replicas });
    if (paths === undefined) continue;
    if (
      !Array.isArray(paths) ||
      paths.length !== replicas.length ||
      paths.some((path) => typeof path !== 'string')
    )
      throw new UsageError(`"log_dirs" of ${name} needs one path or "${ANY_LOG_DIR}" for each replica`);
    for (const [j, broker] of replicas.entries())
      if (paths[j] !== ANY_LOG_DIR) logDirs.push({ topic, partition, broker, path: String(paths[j]) });
  }
  const list = [...placements.values()];
  return {
    topicArguments: list.map(({ topic, partition }) => `${topic}:${partition}`),
    placements: list,
    logDirs,
  };
}

function isNonEmptyArray(value: unknown): value is unknown[] {
  return Array.isArray(value) && value.length > 0;
}

function isId(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= MAX_INT32;
}
