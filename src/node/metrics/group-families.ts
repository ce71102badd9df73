/** Groups by type, and the delivery of share groups. */
import type { ShareCounters } from '../../broker/share/share-counters.ts';
import type { ShareLag } from './lag/share-lag.ts';
import { type ScrapeFamily, seriesByKey, single } from './scrape.ts';

export const GROUP_FAMILIES: readonly ScrapeFamily[] = [
  {
    kind: 'gauge',
    name: 'odradek_groups_by_state',
    help: 'Groups coordinated by this broker. The type is classic, consumer, share or streams.',
    labels: ['type', 'state'],
    *series({ groups }) {
      for (const [type, states] of Object.entries(groups?.counts ?? {}))
        for (const [state, value] of states) yield { labels: [type, state], value };
    },
  },
  single(
    'counter',
    'odradek_streams_group_rebalances_total',
    'Group epochs that heartbeats of streams group members have started.',
    ({ groups }) => groups?.streamsRebalances,
  ),
  sharePartition(
    'lag_records',
    'Offsets below the high watermark that are not finished. Omitted while the leader is unavailable.',
    'sum',
    ({ lag }) => lag,
  ),
  sharePartition(
    'start_offset',
    'Offset of the oldest unfinished record.',
    'drop',
    ({ startOffset }) => startOffset,
  ),
  single('gauge', 'odradek_share_sessions', 'Open share sessions.', ({ groups }) => groups?.shareSessions),
  shareCounter('delivered_records', 'Offsets delivered to share consumers.', 'delivered'),
  shareCounter('redelivered_records', 'Delivered offsets that had been delivered before.', 'redelivered'),
  {
    kind: 'counter',
    name: 'odradek_share_acknowledged_records_total',
    help: 'Acknowledged offsets. The type is accept, release, reject, renew or gap.',
    labels: ['type'],
    series: ({ groups }) => (groups === null ? [] : seriesByKey(groups.shareCounters.acknowledged)),
  },
  shareCounter('expired_locks', 'Offsets whose lock expired before they were acknowledged.', 'expiredLocks'),
  shareCounter('dead_letters_written', 'Records written to dead-letter topics.', 'deadLettersWritten'),
  shareCounter(
    'dead_letters_dropped',
    'Records archived without a copy because the dead-letter topic of their group was unset while they waited for it.',
    'deadLettersDropped',
  ),
];

function sharePartition(
  name: string,
  help: string,
  overflow: 'sum' | 'drop',
  read: (row: ShareLag) => number | null,
): ScrapeFamily {
  return {
    kind: 'gauge',
    name: `odradek_share_group_${name}`,
    help,
    labels: ['group', 'topic', 'partition'],
    overflow,
    *series({ groups }) {
      for (const row of groups?.shareLag ?? []) {
        const value = read(row);
        if (value !== null) yield { labels: [row.groupId, row.topic, row.partition], value };
      }
    },
  };
}

function shareCounter(
  name: string,
  help: string,
  field: Exclude<keyof ShareCounters, 'acknowledged' | 'recordAcknowledgement'>,
): ScrapeFamily {
  return single('counter', `odradek_share_${name}_total`, help, ({ groups }) => groups?.shareCounters[field]);
}
