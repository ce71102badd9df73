/** Metrics of mirrors. An unknown value has no series. */
import type { Family } from '../exposition.ts';
import { type Scrape, seriesByKey } from '../scrape.ts';
import type { TopicLag } from './mirror-sample.ts';

type MirrorFamily = Family<Pick<Scrape, 'mirrors'>>;

export const MIRROR_FAMILIES: readonly MirrorFamily[] = [
  perTopic(
    'lag_records',
    "Offsets up to the source's last known end, in the partitions that this broker leads. Absent if any is unknown.",
    'sum',
    ({ lagRecords }) => lagRecords,
  ),
  perTopic(
    'lag_seconds',
    'Longest time since a partition had all records of the source, or began its initial copy. It grows while the source is down.',
    'max',
    ({ lagMs }) => lagMs / 1000,
  ),
  {
    kind: 'gauge',
    name: 'odradek_mirror_unknown_lag_partitions',
    help: 'Partitions that are not copying, or whose source is silent.',
    labels: ['mirror'],
    overflow: 'sum',
    *series({ mirrors }) {
      for (const [mirror, { unknownLag }] of mirrors?.partitions ?? [])
        yield { labels: [mirror], value: unknownLag };
    },
  },
  // The controller limits the number of mirrors. An overflow series would hide the label that alerts select.
  {
    kind: 'gauge',
    name: 'odradek_mirror_partitions',
    help: 'Read-only partitions that this broker leads, by state: starting, mirroring, retrying, paused, stopped or, in a cutover, sealing and sealed.',
    labels: ['mirror', 'state'],
    *series({ mirrors }) {
      for (const [mirror, { byState }] of mirrors?.partitions ?? [])
        for (const [state, value] of Object.entries(byState)) yield { labels: [mirror, state], value };
    },
  },
  {
    kind: 'gauge',
    name: 'odradek_mirror_problems',
    help: 'Problems with copying topics, configs, group offsets and ACLs, by severity: blocker or warning. One broker reports each mirror.',
    labels: ['mirror', 'severity'],
    *series({ mirrors }) {
      for (const { mirror, problems } of mirrors?.syncs ?? [])
        for (const label of ['blocker', 'warning'])
          yield {
            labels: [mirror, label],
            value: problems.filter(({ severity }) => severity === label).length,
          };
    },
  },
  {
    kind: 'counter',
    name: 'odradek_mirror_copied_bytes_total',
    help: 'Bytes copied from the source.',
    labels: ['mirror'],
    overflow: 'drop',
    series: ({ mirrors }) => (mirrors === null ? [] : seriesByKey(mirrors.copiedBytes)),
  },
  age(
    'topic_sync',
    'Time since topics and configs were copied. Absent until this broker has done so.',
    'topicsSyncedMs',
  ),
  age(
    'group_sync',
    'Time since group offsets were copied. Absent until this broker has done so.',
    'groupsSyncedMs',
  ),
  age('backup', 'Age of the configs and group offsets in the bucket that a mirror restores.', 'backupMs'),
];

function perTopic(
  name: string,
  help: string,
  overflow: 'sum' | 'max',
  read: (lag: TopicLag) => number | null,
): MirrorFamily {
  return {
    kind: 'gauge',
    name: `odradek_mirror_${name}`,
    help,
    labels: ['mirror', 'topic'],
    overflow,
    *series({ mirrors }) {
      for (const [topic, lag] of mirrors?.topics ?? []) {
        const value = read(lag);
        if (value !== null) yield { labels: [lag.mirror, topic], value };
      }
    },
  };
}

function age(
  name: string,
  help: string,
  field: 'topicsSyncedMs' | 'groupsSyncedMs' | 'backupMs',
): MirrorFamily {
  return {
    kind: 'gauge',
    name: `odradek_mirror_${name}_age_seconds`,
    help,
    labels: ['mirror'],
    overflow: 'max',
    *series({ mirrors }) {
      if (mirrors === null) return;
      for (const { mirror, [field]: timeMs } of mirrors.syncs)
        if (timeMs !== null) yield { labels: [mirror], value: Math.max(mirrors.wallMs - timeMs, 0) / 1000 };
    },
  };
}
