/**
 * Manages mirrors. Every function rejects with a `ClientError`, whose code is RESOURCE_NOT_FOUND for an
 * unknown mirror and UNSUPPORTED_VERSION if the cluster does not support mirrors.
 */
import { partitionKey, partitionKeyOf } from '../../base/partition-key.ts';
import { finishSteps } from '../../base/steps.ts';
import type { AcceptedLoss, OperatorCommand } from '../../protocol/mirrors/mirror-commands.ts';
import type { ItemOf, MirrorRequest, StateItem } from '../../protocol/mirrors/mirror-requests.ts';
import { isWritablePhase } from '../../protocol/mirrors/mirror-state.ts';
import type {
  CutoverRequest,
  CutoverResult,
  MirrorDescription,
  MirrorPartitionDescription,
  MirrorProgress,
  MirrorSyncStatus,
  MirrorTopicDescription,
} from '../../protocol/mirrors/mirror-status.ts';
import { ClientError } from '../client-error.ts';
import { mirrorCall, onlyItem, responseItems } from '../mirror-calls.ts';
import type { Admin } from './admin.ts';
import { requireNoneAdded, requireUnchanged } from './previewed.ts';

/** How long an unresponsive broker can delay a description. */
const REPORT_TIMEOUT_MS = 3_000;
/** Fits in a client's request even with the longest topic names. */
const MAX_COPIES_PER_REQUEST = 2000;
/** Confirming a failover accepts these in any topic. They come and go while the source is written to. */
const ACCEPTED_BY_FAILOVER: ReadonlySet<string> = new Set(['lag', 'open-transactions']);

export interface CutoverPreview {
  readonly topics: readonly string[];
  readonly problems: readonly { readonly code: string; readonly topic: string | null }[];
}

interface BrokerReport {
  /** By `partitionKey`. */
  readonly progress: ReadonlyMap<string, MirrorProgress>;
  readonly syncs: readonly MirrorSyncStatus[];
}

/**
 * For `create`, the broker determines `sourceClusterId` if it is empty, and otherwise verifies it. For a
 * bucket, it is the ID of a backup, or `none`.
 */
export async function changeMirror(admin: Admin, command: OperatorCommand): Promise<void> {
  if (command.type === 'mark-verified' && command.copies.length > MAX_COPIES_PER_REQUEST) {
    for (let i = 0; i < command.copies.length; i += MAX_COPIES_PER_REQUEST)
      await changeMirror(admin, { ...command, copies: command.copies.slice(i, i + MAX_COPIES_PER_REQUEST) });
    return;
  }
  // Deletion is idempotent, so it would not report a misspelled name.
  if (command.type === 'delete') {
    const check = mirrorCall({
      type: 'change',
      command: { type: 'alter', mirror: command.mirror, settings: {} },
    });
    finishSteps(responseItems({ type: 'change', command }, await admin.request(check, () => null)));
  }
  await send(admin, { type: 'change', command });
}

export async function cutOver(admin: Admin, cutover: CutoverRequest): Promise<CutoverResult> {
  return onlyItem(await send(admin, { type: 'cut-over', cutover }));
}

/**
 * Messages are not compared, because they include figures such as the lag.
 * @throws StalePreviewError if the topics differ, or there is a new problem
 */
export function requireSameCutover(
  mode: CutoverRequest['mode'],
  previewed: CutoverPreview,
  current: CutoverPreview,
): void {
  const risksOf = ({ problems }: CutoverPreview): string[] =>
    problems
      .filter(({ code }) => mode === 'promote' || !ACCEPTED_BY_FAILOVER.has(code))
      .map(({ code, topic }) => (topic === null ? code : `${code} in ${topic}`));
  requireNoneAdded('topic', previewed.topics, current.topics);
  requireUnchanged('The number of topics', previewed.topics.length, current.topics.length);
  requireNoneAdded('problem', risksOf(previewed), risksOf(current));
}

/** Describes one mirror, or all if `name` is null. Mirrors and topics are sorted by name. */
export async function describeMirrors(admin: Admin, name: string | null): Promise<MirrorDescription[]> {
  const state = await send(admin, { type: 'state', mirror: name });
  if (state.length === 0) return [];
  const { brokers } = await admin.describeCluster();
  const reports = await Promise.all(
    brokers.map(async ({ nodeId }) => [nodeId, await fetchReport(admin, nodeId, name)] as const),
  );
  return merge(state, new Map(reports));
}

/** The losses that wait for an operator's decision. */
export function pendingLosses(topics: readonly MirrorTopicDescription[]): AcceptedLoss[] {
  return topics
    .filter(({ phase }) => !isWritablePhase(phase))
    .flatMap(({ name: topic, partitions }) =>
      partitions.flatMap(({ partition, stop }) =>
        stop?.loss && !stop.isAccepted ? { topic, partition, cause: stop.cause, ...stop.loss } : [],
      ),
    );
}

async function send<R extends MirrorRequest>(admin: Admin, request: R): Promise<ItemOf<R>[]> {
  return finishSteps(responseItems(request, await admin.request(mirrorCall(request), () => null)));
}

async function fetchReport(admin: Admin, brokerId: number, mirror: string | null): Promise<BrokerReport> {
  const query = async <R extends MirrorRequest>(request: R): Promise<ItemOf<R>[]> => {
    try {
      const options = { retryForMs: 0, timeoutMs: REPORT_TIMEOUT_MS };
      return finishSteps(
        responseItems(request, await admin.contact(brokerId, mirrorCall(request), null, options)),
      );
    } catch (error) {
      if (error instanceof ClientError) return [];
      throw error;
    }
  };
  const [syncs, progress] = await Promise.all([
    query({ type: 'syncs' }),
    query({ type: 'progress', mirror }),
  ]);
  return { syncs, progress: new Map(progress.map((each) => [partitionKeyOf(each), each])) };
}

function merge(state: readonly StateItem[], reports: ReadonlyMap<number, BrokerReport>): MirrorDescription[] {
  const syncs = [...reports.values()].flatMap((report) => report.syncs);
  const mirrors: MirrorDescription[] = [];
  let topics: MirrorTopicDescription[] = [];
  let partitions: MirrorPartitionDescription[] = [];
  for (const item of state) {
    const topic = topics.at(-1);
    if ('mirror' in item) {
      topics = [];
      mirrors.push({
        ...item.mirror,
        sync: syncs.find(({ mirror }) => mirror === item.mirror.name) ?? null,
        topics,
      });
    } else if ('topic' in item) {
      partitions = [];
      topics.push({ ...item.topic, partitions });
    } else if ('partition' in item && topic !== undefined) {
      const report = isWritablePhase(topic.phase) ? undefined : reports.get(item.leaderId);
      const progress = report?.progress.get(partitionKey(topic.name, item.partition.partition)) ?? null;
      partitions.push({ ...item.partition, progress });
    }
  }
  return mirrors;
}
