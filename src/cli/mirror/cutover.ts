/** Implements `odradek mirror promote` and `failover`. They begin a cutover, which the brokers run. */
import { BrokerError } from '../../base/broker-error.ts';
import { pluralize } from '../../base/units.ts';
import { cutOver, requireSameCutover } from '../../client/admin/mirror-admin.ts';
import { StalePreviewError } from '../../client/admin/previewed.ts';
import { ClientError } from '../../client/client-error.ts';
import {
  blocker,
  isBlocker,
  passesByWaiting,
  someNames,
  summarize,
  uncheckedTombstones,
} from '../../mirroring/catalog/problems.ts';
import { isWritablePhase } from '../../protocol/mirrors/mirror-state.ts';
import type {
  CutoverRequest,
  CutoverResult,
  MirrorDescription,
  MirrorProblem,
  MirrorTopicDescription,
} from '../../protocol/mirrors/mirror-status.ts';
import type { ConfirmationFlags } from '../command-options.ts';
import { showProgress } from '../output/progress.ts';
import { type Ask, confirm, type Session, withSession } from '../session.ts';
import { cutoverReport, failoverLines } from './cutover-report.ts';
import {
  describeMirror,
  parseTopics,
  Poller,
  selectTopics,
  type TopicFlags,
  unverifiedTopics,
} from './mirror-session.ts';
import { printLines, problemLines } from './output.ts';
import { REMOTE_STORAGE } from './settings.ts';

export interface CutoverFlags extends TopicFlags, ConfirmationFlags {
  readonly dryRun?: boolean;
}

interface Outcome {
  readonly status: 'ready' | 'completed' | keyof typeof FAILURES;
  readonly topics: readonly MirrorTopicDescription[];
  readonly problems: readonly MirrorProblem[];
}

const FAILURES = {
  blocked: 'is blocked',
  'rolled-back': 'was rolled back, and mirroring continues',
  superseded: 'did not complete for all topics',
  pending: 'was not confirmed within --timeout and may still complete; run the command again to wait for it',
} as const;

export async function runCutover(
  mode: CutoverRequest['mode'],
  mirror: string,
  flags: CutoverFlags,
): Promise<void> {
  const request = { mirror, mode, topics: parseTopics(flags), isPreview: flags.dryRun ?? false };
  const needsPrompt = !request.isPreview && flags.yes !== true;
  await withSession(flags, (session) =>
    executeCutover(session, request, needsPrompt ? (question) => confirm(flags, question) : null),
  );
}

/**
 * Prints the outcome, and throws unless it is a success.
 * @param ask confirms a preview, which then binds the cutover. Null starts it without one.
 */
export async function executeCutover(
  session: Session,
  request: CutoverRequest,
  ask: Ask | null = null,
): Promise<void> {
  const { mirror, mode } = request;
  const previewed = ask && (await cutOver(session.admin, { ...request, isPreview: true }));
  if (ask && previewed && !(await ask(await showPreview(session, request, previewed)))) return;
  const before = await describeMirror(session, mirror);
  const result = await begin(session, request, previewed);
  const outcome = result.isStarted
    ? await awaitCompletion(session, request, before, result)
    : {
        status: statusOf(result),
        topics: selectTopics(
          request.isPreview ? await describeMirror(session, mirror) : before,
          request.topics,
        ),
        problems: result.problems,
      };
  const isSuccess = outcome.status === 'ready' || outcome.status === 'completed';
  const warnings = isSuccess ? syncWarnings(before, request) : [];
  const problems = [...outcome.problems, ...warnings];
  printOutcome(session, request, before, {
    ...outcome,
    problems: summarize(withFinalGaps(mirror, problems, outcome.topics)),
  });
  if (isSuccess) return;
  throw new BrokerError(
    'CUTOVER_FAILED',
    `the ${mode === 'promote' ? 'promotion' : mode} ${FAILURES[outcome.status]}`,
  );
}

/** A copy can cross a compaction gap after the broker's checks, and a repeated command skips them. */
function withFinalGaps(
  mirror: string,
  problems: readonly MirrorProblem[],
  topics: readonly MirrorTopicDescription[],
): MirrorProblem[] {
  return [
    ...problems.filter(({ code }) => code !== 'tombstones-unchecked'),
    ...uncheckedTombstones(mirror, unverifiedTopics(topics)),
  ];
}

/** Returns the question that confirms it. */
async function showPreview(
  session: Session,
  request: CutoverRequest,
  preview: CutoverResult,
): Promise<string> {
  const mirror = await describeMirror(session, request.mirror);
  const selected = new Set(preview.topics);
  const topics = selectTopics(mirror, request.topics).filter(
    ({ name, phase }) => selected.has(name) && !isWritablePhase(phase),
  );
  if (request.mode === 'failover') printLines(session.note, lossLines(session, mirror, topics));
  const problems = summarize([...preview.problems, ...syncWarnings(mirror, request)]);
  printLines(session.note, problemLines(withoutTabulated(request, problems)));
  return request.mode === 'promote'
    ? `Stop mirroring ${listed(topics)} and allow writes`
    : `Fail over ${listed(topics)}, abort open transactions and give up the records that are not copied`;
}

/** The table of a failover has its lag, stops and transactions. */
function withoutTabulated({ mode }: CutoverRequest, problems: readonly MirrorProblem[]): MirrorProblem[] {
  return problems.filter(
    ({ code }) => mode === 'promote' || !['lag', 'stopped', 'open-transactions'].includes(code),
  );
}

/** The topics, configs, group offsets and ACLs that were not copied. Only a new promotion checks them. */
function syncWarnings(mirror: MirrorDescription, { mode, topics }: CutoverRequest): MirrorProblem[] {
  if (mode === 'promote' && selectTopics(mirror, topics).some(({ phase }) => phase === 'mirroring'))
    return [];
  return (mirror.sync?.problems ?? [])
    .filter(({ topic }) => topic === null || (topics?.includes(topic) ?? true))
    .map((problem) => ({ ...problem, severity: 'warning' }));
}

/** Repeats the request while all of its blockers can pass by themselves. */
async function begin(
  session: Session,
  request: CutoverRequest,
  previewed: CutoverResult | null,
): Promise<CutoverResult> {
  if (request.isPreview) return await cutOver(session.admin, request);
  const poller = new Poller(session);
  const reported = new Set<string>();
  let unconfirmed: CutoverResult | undefined;
  for (;;) {
    let result: CutoverResult;
    try {
      result = await attempt(session, request, previewed);
    } catch (error) {
      // An earlier attempt may be what has changed the preview.
      if (error instanceof StalePreviewError && unconfirmed !== undefined) return unconfirmed;
      if (!(error instanceof ClientError && error.retriable)) throw error;
      result = { topics: [], isStarted: false, problems: [blocker('outcome-unknown', null, error.message)] };
    }
    if (statusOf(result) === 'pending') unconfirmed = result;
    const blockers = result.problems.filter(isBlocker);
    if (result.isStarted || !blockers.every(passesByWaiting) || !(await poller.next())) return result;
    for (const { code, message } of blockers) {
      if (!reported.has(code)) printLines(session.note, [`Waiting: ${message}`]);
      reported.add(code);
    }
  }
}

/** @throws StalePreviewError */
async function attempt(
  { admin }: Session,
  request: CutoverRequest,
  previewed: CutoverResult | null,
): Promise<CutoverResult> {
  if (previewed !== null) {
    const current = await cutOver(admin, { ...request, isPreview: true });
    // A blocker starts nothing, and may pass by waiting.
    if (current.problems.some(isBlocker)) return current;
    requireSameCutover(request.mode, previewed, current);
  }
  return await cutOver(admin, request);
}

function statusOf({ problems }: CutoverResult): Outcome['status'] {
  if (problems.some(({ code }) => code === 'outcome-unknown')) return 'pending';
  return problems.some(isBlocker) ? 'blocked' : 'ready';
}

async function awaitCompletion(
  session: Session,
  request: CutoverRequest,
  before: MirrorDescription,
  result: CutoverResult,
): Promise<Outcome> {
  const generations = new Map(before.topics.map(({ topicId, generation }) => [topicId, generation]));
  // A broker with stale metadata also reports `mirroring`, but with the earlier generation.
  const isRolledBack = ({ topicId, phase, generation, rollbackReason }: MirrorTopicDescription): boolean =>
    request.mode === 'promote' &&
    phase === 'mirroring' &&
    rollbackReason !== null &&
    generation > (generations.get(topicId) ?? -1);
  // If nothing is left to do, the earlier cutovers are reported again.
  const names = result.topics.length > 0 ? result.topics : before.topics.map(({ name }) => name);
  const poller = new Poller(session);
  for (;;) {
    const mirror = await describeMirror(session, request.mirror);
    const topics = selectTopics(mirror, names);
    const end = (status: Outcome['status'], problems: readonly MirrorProblem[]): Outcome => ({
      status,
      topics,
      problems: [...problems, ...result.problems],
    });
    const running = topics.filter((topic) => !isWritablePhase(topic.phase) && !isRolledBack(topic));
    if (running.length > 0) {
      showProgress(`Waiting for ${pluralize(running.length, 'topic')}`);
      if (await poller.next()) continue;
      return end('pending', mirror.sync?.problems.filter(isBlocker) ?? []);
    }
    const rollbacks = [...Map.groupBy(topics.filter(isRolledBack), ({ rollbackReason }) => rollbackReason)];
    if (rollbacks.length > 0)
      return end(
        'rolled-back',
        rollbacks.map(([reason, affected]) =>
          blocker('cutover-rejected', null, `Rolled back ${listed(affected)}: ${reason}`),
        ),
      );
    if (topics.length < names.length)
      return end('superseded', [blocker('unknown-topic', null, 'A topic was deleted meanwhile.')]);
    const failedOver = topics.filter(({ phase }) => phase === 'failed-over');
    if (request.mode === 'failover' || failedOver.length === 0) return end('completed', []);
    const message = `A failover has made ${listed(failedOver)} writable. Run failover again to see what may be missing.`;
    return end('superseded', [blocker('failing-over', null, message)]);
  }
}

function printOutcome(
  session: Session,
  request: CutoverRequest,
  before: MirrorDescription,
  { status, topics, problems }: Outcome,
): void {
  const { mirror, mode } = request;
  if (session.json) {
    const names = topics.map(({ name }) => name);
    session.out(
      JSON.stringify(
        { mirror, mode, status, topics: names, problems, ...cutoverReport(before, topics) },
        null,
        2,
      ),
    );
    return;
  }
  const readOnly = topics.filter(({ phase }) => !isWritablePhase(phase));
  const affected = status === 'ready' && readOnly.length > 0 ? readOnly : topics;
  if (mode === 'failover') printLines(session.out, lossLines(session, before, affected));
  printLines(session.out, problemLines(withoutTabulated(request, problems)));
  const [verb, past] = mode === 'promote' ? ['promote', 'Promoted'] : ['fail over', 'Failed over'];
  if (status === 'ready') session.out(`Would ${verb} ${listed(readOnly)}. No changes were made.`);
  if (status === 'completed') session.out(`${past} ${listed(topics)}. Restart the clients on this cluster.`);
}

function lossLines(
  session: Session,
  before: MirrorDescription,
  topics: readonly MirrorTopicDescription[],
): Iterable<string> {
  return failoverLines(
    cutoverReport(before, topics),
    REMOTE_STORAGE in before.settings,
    session.ports.clock.wallMs(),
  );
}

function listed(topics: readonly MirrorTopicDescription[]): string {
  if (topics.length === 0) return 'no topics';
  return `${pluralize(topics.length, 'topic')} (${someNames(topics.map(({ name }) => name))})`;
}
