/** The sizes of tiered topics. */
import type { VNode } from 'preact';
import type { Partition, TopicSummary, TopicTiering } from '../../../src/gateway/api/topics/model.ts';
import { Stat } from '../../ui/card.tsx';
import { formatBytes, formatCount, formatInt } from '../../ui/format.ts';
import type { Column } from '../../ui/table/column.ts';
import { toBigInt } from './values.ts';

type Row = Pick<TopicSummary, 'tiering'>;

export const REMOTE_COLUMN = sizeColumn('remote', 'Remote', 'remoteBytes', '80px');
export const UPLOAD_LAG_COLUMN = sizeColumn('upload-lag', 'Upload lag', 'uploadLagBytes', '110px');
export const LOCAL_START_COLUMN: Column<Partition> = {
  id: 'local-start',
  header: 'Local start',
  align: 'right',
  sort: ({ tiering }) => toBigInt(tiering?.localStartOffset ?? null),
  cell: ({ tiering }) => formatInt(tiering?.localStartOffset),
};

/** Renames the size column, which covers only local segments, and inserts `added` after it. */
export function withTiering<T>(columns: readonly Column<T>[], ...added: NoInfer<Column<T>>[]): Column<T>[] {
  return columns.flatMap((column) =>
    column.id === 'size' ? [{ ...column, header: 'Local' }, ...added] : column,
  );
}

/** Returns a phrase for each size that is known. */
export function describeSizes({ sizeBytes, tiering }: TopicSummary): string[] {
  if (tiering === undefined) return sizeBytes === null ? [] : [formatBytes(sizeBytes)];
  return Object.entries({
    local: sizeBytes,
    remote: tiering.remoteBytes,
    'to upload': tiering.uploadLagBytes,
  })
    .filter(([, size]) => size !== null)
    .map(([label, size]) => `${formatBytes(size)} ${label}`);
}

export function RemoteTotal({ topics }: { readonly topics: readonly TopicTiering[] }): VNode {
  const known = topics.filter(
    ({ remoteBytes, uploadLagBytes }) => remoteBytes !== null && uploadLagBytes !== null,
  );
  const total = (field: 'remoteBytes' | 'uploadLagBytes'): string =>
    formatBytes(known.length === 0 ? null : known.reduce((sum, topic) => sum + Number(topic[field]), 0));
  const unknown = topics.length - known.length;
  const hint =
    unknown > 0 ? `Unknown for ${formatCount(unknown, 'topic')}` : `${total('uploadLagBytes')} to upload`;
  return <Stat label="Remote size" value={total('remoteBytes')} hint={hint} />;
}

function sizeColumn(
  id: string,
  header: string,
  field: 'remoteBytes' | 'uploadLagBytes',
  width: string,
): Column<Row> {
  return {
    id,
    header,
    align: 'right',
    width,
    sort: ({ tiering }) => toBigInt(tiering?.[field] ?? null),
    cell: ({ tiering }) => formatBytes(tiering?.[field]),
  };
}
