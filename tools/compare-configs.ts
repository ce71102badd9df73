/**
 * Compares the project's config definitions with Apache Kafka 4.4's, field by field in both directions.
 *
 * Usage: node tools/compare-configs.ts DIRECTORY
 *
 * DIRECTORY contains broker-configs.tsv, topic-configs.tsv, group-configs.tsv, client-quota-configs.tsv,
 * client-metrics-configs.tsv and remote-log-metadata-configs.tsv. Exits with 1 if there are differences and
 * with 2 if DIRECTORY is omitted or the files cannot be read.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { kafkaBrokerConfigs } from '../src/config/tables/broker.ts';
import type { ConfigDefinition } from '../src/config/definition.ts';
import { clientMetricsConfigs } from '../src/config/tables/client-metrics.ts';
import { clientQuotaConfigs, ipQuotaConfigs } from '../src/config/tables/client-quota.ts';
import { type GroupConfigDefinition, dynamicGroupConfigs } from '../src/config/tables/group.ts';
import { remoteLogMetadataConfigs } from '../src/config/tables/remote-log-metadata.ts';
import { type TopicConfigDefinition, topicConfigs } from '../src/config/tables/topic.ts';
import { isIoThreadConfig } from '../src/config/thread-counts.ts';

/** A TSV row, or one of our configs in the same form, keyed by column name. */
type Row = Readonly<Record<string, string>>;

/** Columns that are not compared. `definedIn` is the Kafka class that defines the config. */
const IGNORED_COLUMNS: ReadonlySet<string> = new Set(['definedIn']);

/** Intended differences from Kafka 4.4, by config name or by config name and column. */
const INTENDED_DIFFERENCES: ReadonlySet<string> = new Set([
  // Kafka has removed or restricted these, but configurations for earlier releases must keep working.
  'group.share.enable',
  'internal.metadata.max.fetch.size.in.bytes',
  'share.coordinator.snapshot.update.records.per.snapshot valid',
  // A member cannot tell an aborted record from a committed one, so a share group delivers none by default.
  'share.isolation.level default',
  // The default is only the first element of the broker's list.
  'streams.assignor.name serverDefault',
]);

/**
 * Compares our configs with Kafka's (`theirs`) in both directions, using only the columns that Kafka's rows
 * have. Returns one line per difference.
 */
function differences(
  file: string,
  theirs: ReadonlyMap<string, Row>,
  ours: ReadonlyMap<string, Row>,
): string[] {
  const lines: string[] = [];
  for (const [key, row] of theirs) {
    const own = ours.get(key);
    if (own === undefined) {
      lines.push(`${file}: ${key} is missing from Odradek`);
      continue;
    }
    for (const [column, value] of Object.entries(row)) {
      if (IGNORED_COLUMNS.has(column) || own[column] === value) continue;
      if (INTENDED_DIFFERENCES.has(`${key} ${column}`)) continue;
      // These counts may be 0, and their defaults depend on the host.
      // See the differences in docs/reference/compatibility.md.
      if (column === 'default' && /^(queued\.max\.requests|socket\.(listen|send|receive)\.)/.test(key))
        continue;
      if (isIoThreadConfig(key) && (column === 'default' || column === 'valid')) continue;
      lines.push(`${file}: ${key}: ${column} is "${value}" in Kafka but "${own[column] ?? ''}" in Odradek`);
    }
  }
  for (const key of ours.keys())
    if (!theirs.has(key) && !INTENDED_DIFFERENCES.has(key))
      lines.push(`${file}: ${key} exists only in Odradek`);
  return lines;
}

function readRows(path: string): Map<string, Row> {
  const [header = '', ...lines] = readFileSync(path, 'utf8').trimEnd().split('\n');
  const columns = header.split('\t');
  const rows = lines.map((line) => {
    const cells = line.split('\t');
    return Object.fromEntries(columns.map((column, i) => [column, cells[i] ?? '']));
  });
  return new Map(rows.map((row) => [keyOf(row), row]));
}

/** The key includes the entity type, because quotas of different entities may share a name. */
function keyOf(row: Row): string {
  return row['entity'] === undefined ? (row['name'] ?? '') : `${row['entity']}/${row['name'] ?? ''}`;
}

/** Converts one of our config definitions to a TSV row. */
function ownRow(name: string, definition: ConfigDefinition): Record<string, string> {
  const { defaultText } = definition;
  return {
    name,
    type: definition.type,
    default: defaultText === undefined ? '(required)' : defaultText === null ? 'null' : defaultText || '""',
    valid: definition.rule?.notation ?? '-',
    updateMode: definition.updateMode,
    importance: definition.importance,
    internal: definition.internal ? 'yes' : 'no',
  };
}

function ownRows<D extends ConfigDefinition>(
  table: Readonly<Record<string, D>>,
  extraColumns: (definition: D) => Row = () => ({}),
): [string, Row][] {
  return Object.entries(table).map(([name, definition]) => {
    const row = { ...ownRow(name, definition), ...extraColumns(definition) };
    return [keyOf(row), row];
  });
}

const topicColumns = ({ serverDefaults }: TopicConfigDefinition) => ({
  serverDefault: serverDefaults.join(',') || '-',
});
const groupColumns = ({ serverDefault, serverMin, serverMax }: GroupConfigDefinition) => ({
  serverDefault: serverDefault ?? '-',
  serverMin: serverMin ?? '-',
  serverMax: serverMax ?? '-',
});
const brokerQuotas = Object.fromEntries(
  Object.entries<ConfigDefinition>(kafkaBrokerConfigs).filter(
    ([, { updateMode }]) => updateMode === 'dynamic-only',
  ),
);

const tables: Record<string, [string, Row][]> = {
  'broker-configs.tsv': ownRows(kafkaBrokerConfigs),
  'topic-configs.tsv': ownRows<TopicConfigDefinition>(topicConfigs, topicColumns).filter(
    ([key]) => !key.includes('odradek.'),
  ),
  'group-configs.tsv': ownRows<GroupConfigDefinition>(dynamicGroupConfigs, groupColumns),
  'client-quota-configs.tsv': [
    ...ownRows(clientQuotaConfigs, () => ({ entity: 'user,client-id' })),
    ...ownRows(ipQuotaConfigs, () => ({ entity: 'ip' })),
    ...ownRows(brokerQuotas, () => ({ entity: 'broker' })),
  ],
  'client-metrics-configs.tsv': ownRows(clientMetricsConfigs),
  'remote-log-metadata-configs.tsv': ownRows(remoteLogMetadataConfigs),
};

const directory = process.argv[2];
if (directory === undefined) {
  console.error('usage: node tools/compare-configs.ts DIRECTORY');
  process.exit(2);
}
const allDifferences: string[] = [];
let compared = 0;
for (const [file, own] of Object.entries(tables)) {
  let theirs: Map<string, Row>;
  try {
    theirs = readRows(join(directory, file));
  } catch (error) {
    console.error(`cannot read ${join(directory, file)}: ${(error as Error).message}`);
    process.exit(2);
  }
  compared += theirs.size;
  allDifferences.push(...differences(file, theirs, new Map(own)));
}
for (const line of allDifferences) console.error(line);
console.log(`${compared} configs compared, ${allDifferences.length} differences`);
process.exit(allDifferences.length === 0 ? 0 : 1);
