import { ErrorCode } from '../../base/errors.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import {
  METADATA_TOPIC_NAME,
  singlePartition,
  handlePartitionResponse,
  type CommonResponseResult,
} from './message-validation.ts';
import { compareSnapshots } from '../log-state.ts';
import type { Quorum } from '../quorum.ts';
import type { Destination, FrozenSnapshot, RaftApis } from '../raft-api.ts';
import type { SentRequest } from '../request-manager.ts';
import type { FollowerState, SnapshotDownload } from '../role-states.ts';
import { send } from './send-request.ts';
import { FETCH_MAX_WAIT_MS, MAX_FETCH_BYTES } from '../timeouts.ts';

/**
 * Requests the next chunk of a snapshot (KIP-630).
 *
 * While the driver freezes the downloaded snapshot, the follower keeps requesting its first byte as a
 * keep-alive. Otherwise a leader that needs this voter for its majority would resign, and the next leader
 * would restart the transfer. Freezing can be slow because it reads and validates the entire file. Apache
 * Kafka's follower needs no keep-alive, because its freeze is only a flush and a rename.
 */
export function sendFetchSnapshot(quorum: Quorum, download: SnapshotDownload, leader: Destination): void {
  const { options, nowMs } = quorum;
  const { isFreezing } = download;
  if (isFreezing && download.nextKeepAliveMs > nowMs) return;
  const correlationId = send(quorum, leader, {
    apiKey: ApiKey.FETCH_SNAPSHOT,
    body: {
      clusterId: options.clusterId,
      replicaId: options.nodeId,
      maxBytes: isFreezing ? 1 : Math.min(options.fetchSnapshotMaxBytes ?? MAX_FETCH_BYTES, MAX_FETCH_BYTES),
      topics: [
        {
          name: METADATA_TOPIC_NAME,
          partitions: [
            {
              partition: 0,
              currentLeaderEpoch: quorum.epoch,
              snapshotId: download.id,
              position: isFreezing ? 0 : download.position,
              replicaDirectoryId: options.directoryId,
            },
          ],
        },
      ],
    },
  });
  if (correlationId !== null) download.nextKeepAliveMs = nowMs + FETCH_MAX_WAIT_MS;
}

/** Handles a snapshot chunk. After the last chunk, asks the driver to freeze the snapshot. */
export function handleFetchSnapshotResponse(
  quorum: Quorum,
  sent: SentRequest,
  body: RaftApis[typeof ApiKey.FETCH_SNAPSHOT]['response'],
): CommonResponseResult {
  if (body.errorCode !== ErrorCode.NONE) return 'failed';
  const partition = singlePartition(
    body.topics,
    (i) => body.topics[i]?.name ?? '',
    (partitionData) => partitionData.index,
  );
  if (partition === null) return 'failed';
  const { errorCode, currentLeader } = partition;
  const result = handlePartitionResponse(quorum, errorCode, currentLeader, body.nodeEndpoints);
  if (result !== 'unhandled') return result;
  const { role, nowMs } = quorum;
  if (role.name !== 'follower' || role.download === null) return 'done';
  const { download } = role;
  const { snapshotId, position, size, unalignedRecords } = partition;
  const resetFetchTimeout = (): void => {
    role.hasFetched = true;
    role.fetchDeadlineMs = nowMs + quorum.options.timeouts.fetchTimeoutMs;
  };
  if (download.isFreezing) {
    // The download is complete, so it does not matter if the leader has since deleted its copy.
    if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.SNAPSHOT_NOT_FOUND) resetFetchTimeout();
    return 'done';
  }
  // The leader no longer has the snapshot. Start over with a Fetch, and reset the timeout because the leader
  // is still alive.
  if (errorCode === ErrorCode.SNAPSHOT_NOT_FOUND || snapshotId.endOffset < 0 || snapshotId.epoch < 0) {
    abandonDownload(quorum, role);
    resetFetchTimeout();
    return 'done';
  }
  if (errorCode !== ErrorCode.NONE) return 'failed';
  const lengthBytes = unalignedRecords?.length ?? 0;
  const isNextChunk =
    compareSnapshots(snapshotId, download.id) === 0 &&
    position === download.position &&
    position + lengthBytes <= size &&
    lengthBytes > 0;
  if (!isNextChunk) {
    quorum.warn(
      'Leader sent a snapshot chunk with an unexpected ID, position or size; abandoning the download',
      {
        event: 'raft.unexpected_snapshot_chunk',
        snapshot: `${download.id.endOffset}-${download.id.epoch}`,
      },
    );
    abandonDownload(quorum, role);
    return 'failed';
  }
  const { id } = download;
  quorum.emit({ type: 'write-snapshot', id, position, correlationId: sent.correlationId });
  download.position += lengthBytes;
  if (download.position === size) {
    download.isFreezing = true;
    download.nextKeepAliveMs = nowMs + FETCH_MAX_WAIT_MS;
    quorum.emit({ type: 'freeze-snapshot', id });
  }
  resetFetchTimeout();
  return 'done';
}

/** Called when the driver has frozen a fetched snapshot. `frozen` is null if the snapshot is unusable. */
export function handleSnapshotFrozen(quorum: Quorum, frozen: FrozenSnapshot | null): void {
  const { role } = quorum;
  if (role.name !== 'follower' || role.download === null || !role.download.isFreezing) {
    // The download was abandoned in the meantime, and the driver has already been told to discard the
    // snapshot.
    return;
  }
  const { download } = role;
  // Normal fetching resumes now, so give the leader a full fetch timeout.
  role.fetchDeadlineMs = quorum.nowMs + quorum.options.timeouts.fetchTimeoutMs;
  if (frozen === null) return abandonDownload(quorum, role);
  // The result belongs to an earlier download.
  if (compareSnapshots(frozen.snapshot.id, download.id) !== 0) return;
  role.download = null;
  // The log has caught up with the snapshot in the meantime.
  if (!quorum.log.isBehind(download.id)) {
    quorum.emit({ type: 'discard-snapshot', id: download.id });
    return;
  }
  if (download.id.endOffset < quorum.highWatermark) {
    return quorum.fail(
      `leader ${quorum.leaderId} of epoch ${quorum.epoch} sent a snapshot that ends at offset ` +
        `${download.id.endOffset}, below the local high watermark ${quorum.highWatermark}: committed ` +
        'records were lost',
    );
  }
  quorum.log.install(frozen.snapshot);
  quorum.voterHistory.load(download.id.endOffset, frozen.quorumInfo);
  quorum.emit({ type: 'install-snapshot', id: download.id });
  quorum.advanceHighWatermark(download.id.endOffset);
}

function abandonDownload(quorum: Quorum, role: FollowerState): void {
  if (role.download === null) return;
  quorum.emit({ type: 'discard-snapshot', id: role.download.id });
  role.download = null;
}
