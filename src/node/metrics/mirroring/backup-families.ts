import type { BackupStatus } from '../../../mirroring/bucket/backup-status.ts';
import { type ScrapeFamily, single } from '../scrape.ts';

export const BACKUP_FAMILIES: readonly ScrapeFamily[] = [
  family(
    'gauge',
    'age_seconds',
    'Time since this broker began its last complete backup, or since startup.',
    ({ ageMs }) => ageMs / 1000,
  ),
  family(
    'gauge',
    'interval_seconds',
    'Configured time between backups.',
    ({ intervalMs }) => intervalMs / 1000,
  ),
  family(
    'gauge',
    'kept_versions',
    'Backups from before a loss, for the partitions that this broker leads.',
    ({ kept }) => kept.length,
  ),
  family('counter', 'failures_total', 'Failed backup attempts.', ({ failureCount }) => failureCount),
  family(
    'counter',
    'uploaded_bytes_total',
    'Bytes uploaded for backups.',
    ({ uploadedBytes }) => uploadedBytes,
  ),
];

function family(
  kind: ScrapeFamily['kind'],
  name: string,
  help: string,
  read: (status: BackupStatus) => number,
): ScrapeFamily {
  return single(kind, `odradek_backup_${name}`, help, ({ backup }) => backup && read(backup));
}
