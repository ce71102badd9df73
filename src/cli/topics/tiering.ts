/** The local and remote sizes of tiered topics. */
import { formatBytes } from '../../base/units.ts';
import { BestEffortAdmin } from '../../client/admin/best-effort-admin.ts';
import { DESCRIBE_LOG_DIRS, logDirsError } from '../../client/admin/cluster-description.ts';
import { TieringReport, type TieredSizes } from '../../client/admin/tiering-report.ts';
import { ClientError } from '../../client/client-error.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import type { Cell } from '../output/table.ts';
import type { Session } from '../session.ts';

export const TIERING_HEADER = ['LOCAL', 'REMOTE', 'UPLOAD LAG'];

/** Returns the cells under `TIERING_HEADER`. */
export function tieringCells(tiering: TieredSizes | undefined): Cell[] {
  return [tiering?.localBytes, tiering?.remoteBytes, tiering?.uploadLagBytes].map(sizeCell);
}

/** @param sizeBytes null if it is unknown, and undefined if it does not apply */
export function sizeCell(sizeBytes: number | null | undefined): Cell {
  if (sizeBytes === undefined) return null;
  return sizeBytes === null ? '?' : formatBytes(sizeBytes);
}

/** A broker's failure is only noted, because describing a topic requires no permission on the cluster. */
export async function fetchTiering(session: Session, topics: readonly TopicInfo[]): Promise<TieringReport> {
  const report = new TieringReport();
  if (topics.length === 0) return report;
  const hosts = new Set(topics.flatMap(({ partitions }) => partitions.flatMap(({ replicas }) => replicas)));
  const request = {
    topics: topics.map(({ name, partitions }) => ({ topic: name, partitions: [...partitions.keys()] })),
    includeTiering: true,
  };
  const admin = new BestEffortAdmin(session.ports, session.clientOptions);
  const describe = async ({ nodeId }: { readonly nodeId: number }): Promise<ClientError | null> => {
    const response = await admin.send(nodeId, DESCRIBE_LOG_DIRS, () => request);
    if (response instanceof ClientError) return response;
    report.add(response.tieredReplicas);
    return logDirsError('describe log directories', response);
  };
  try {
    const { brokers } = await admin.metadata([]);
    const errors = await Promise.all(brokers.filter(({ nodeId }) => hosts.has(nodeId)).map(describe));
    const error = errors.find((each) => each !== null);
    if (error !== undefined) session.note(`odradek: sizes of tiered topics may be missing: ${error.message}`);
  } finally {
    admin.close();
  }
  if (topics.some(({ name, partitions }) => report.topic(name, partitions)?.hasProblem === true))
    session.note('odradek: tiered storage has a problem; run "odradek cluster health"');
  return report;
}
