import { ErrorCode, isRetriable } from '../../../base/errors.ts';
import { blocker, isBlocker, summarize } from '../../../mirroring/catalog/problems.ts';
import { isWritablePhase } from '../../../protocol/mirrors/mirror-state.ts';
import type {
  CutoverRequest,
  CutoverResult,
  MirrorProblem,
} from '../../../protocol/mirrors/mirror-status.ts';
import {
  failoverProblems,
  notAttachedProblem,
  promotionProblems,
  stateProblems,
  tombstoneWarnings,
  unattachedProblems,
} from './cutover-checks.ts';
import { fenceOf, type MirroredTopic } from './mirrored-topics.ts';
import type { SyncSession } from './sync-session.ts';

/** Below the client's timeout, so that a cutover does not begin after the client has given up. */
const CHECK_TIMEOUT_MS = 20_000;
const METADATA_TIMEOUT_MS = 3000;
const METADATA_POLL_MS = 20;

/** Checks a cutover and begins it. A request that is blocked leaves nothing behind. */
export async function beginCutover(session: SyncSession, request: CutoverRequest): Promise<CutoverResult> {
  const { mode, isPreview } = request;
  const names = [...new Set(request.topics ?? session.topics.readOnly().map(({ topic }) => topic))].sort();
  const startedPhase = mode === 'promote' ? 'promoting' : 'failing-over';
  const pending = names
    .flatMap((name) => session.topics.get(name) ?? [])
    .filter(({ phase }) => phase !== startedPhase && !isWritablePhase(phase));
  let problems = names
    .filter((name) => session.topics.get(name) === undefined)
    .map((name) => blocker('unknown-topic', name, `Topic ${name} is not part of mirror ${request.mirror}.`));
  if (mode === 'promote' && pending.length > 0) problems = problems.concat(stateProblems(session, pending));
  try {
    // A request that only resumes a cutover must not depend on the source.
    if (problems.length === 0 && (pending.length > 0 || session.topics.isEmpty))
      problems = (await session.within(CHECK_TIMEOUT_MS, check(session, request, pending))) ?? [
        blocker('source-unavailable', null, 'The checks were interrupted or timed out. Nothing was changed.'),
      ];
    if (!isPreview && pending.length > 0 && !problems.some(isBlocker))
      problems = problems.concat(await begin(session, mode, pending));
  } catch (error) {
    problems.push(session.problemOf(error));
  }
  return { topics: names, isStarted: !isPreview && !problems.some(isBlocker), problems: summarize(problems) };
}

async function check(
  session: SyncSession,
  request: CutoverRequest,
  topics: readonly MirroredTopic[],
): Promise<MirrorProblem[]> {
  const problems: MirrorProblem[][] = [tombstoneWarnings(session, topics)];
  if (request.mode === 'failover') problems.push(await failoverProblems(session, topics));
  else if (topics.length > 0) problems.push(await promotionProblems(session, topics));
  if (request.mode === 'promote' && request.topics === null) {
    problems.push(await unattachedProblems(session));
    const checked = new Set(topics.map(({ topic }) => topic));
    const added = session.topics
      .readOnly()
      .filter(({ topic, phase }) => phase === 'mirroring' && !checked.has(topic));
    problems.push(added.map(({ topic }) => notAttachedProblem(topic)));
  }
  if (topics.length === 0 && !problems.flat().some(isBlocker))
    problems.push([blocker('no-topics', null, `Mirror ${request.mirror} has no topics.`)]);
  return problems.flat();
}

async function begin(
  session: SyncSession,
  mode: CutoverRequest['mode'],
  topics: readonly MirroredTopic[],
): Promise<MirrorProblem[]> {
  const { errorCode, message } = await session.submit({
    type: 'begin-cutover',
    mode,
    topics: topics.map(fenceOf),
  });
  // The caller's next description must not show the previous phase, which looks like a rollback.
  const hasChanged = (): boolean => !topics.every((topic) => session.topics.isCurrent(topic));
  const deadlineMs = session.nowMs + METADATA_TIMEOUT_MS;
  while (!hasChanged() && !session.isClosed && session.nowMs < deadlineMs)
    await session.sleep(METADATA_POLL_MS);
  if (errorCode === ErrorCode.NONE) return [];
  // A concurrent request may have changed the phase first.
  if (!isRetriable(errorCode) && !hasChanged()) return [blocker('cutover-rejected', null, message)];
  const advice = "It may have begun: repeat the command, or check the mirror's status.";
  return [
    blocker('outcome-unknown', null, `The controller did not confirm the cutover (${message}). ${advice}`),
  ];
}
