import { ErrorCode } from '../../../base/errors.ts';
import {
  changeMirror,
  cutOver,
  describeMirrors,
  requireSameCutover,
} from '../../../client/admin/mirror-admin.ts';
import type { MirrorDescription } from '../../../protocol/mirrors/mirror-status.ts';
import type { Caller } from '../../auth/caller.ts';
import { ApiError, kafkaError } from '../../http/api-error.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { onCluster } from '../authorize.ts';
import { Empty } from '../common.ts';
import { toDetail, toPartitions, toSummary } from './mirror-views.ts';
import {
  Cutover,
  CutoverRequest,
  CutoverStart,
  MirrorDetail,
  MirrorList,
  MirrorParams,
  MirrorPartitions,
  MirrorPartitionsQuery,
  MirrorSelection,
  ResumeMirrorRequest,
} from './model.ts';

const tag = 'Mirrors';
const CHANGE = { method: 'POST', tag, params: MirrorParams, authorize: onCluster('ALTER') } as const;
const MAX_LISTED_BLOCKERS = 5;
/** Room for a preview of thousands of topics, each with a problem. */
const MAX_CUTOVER_BODY_BYTES = 5 * 1024 * 1024;

export const MIRROR_ROUTES: readonly Route[] = [
  jsonRoute({
    id: 'listMirrors',
    method: 'GET',
    path: '/mirrors',
    tag,
    summary: 'List mirrors with their lag',
    description: 'Fails with 501 if the cluster does not support mirrors.',
    response: MirrorList,
    handle: async ({ caller }) => ({ mirrors: (await describeMirrors(caller.admin, null)).map(toSummary) }),
  }),
  jsonRoute({
    id: 'describeMirror',
    method: 'GET',
    path: '/mirrors/{mirror}',
    tag,
    summary: 'Describe a mirror, its topics and its problems',
    params: MirrorParams,
    response: MirrorDetail,
    handle: async ({ caller, params }) => toDetail(await describeMirror(caller, params.mirror)),
  }),
  jsonRoute({
    id: 'listMirrorPartitions',
    method: 'GET',
    path: '/mirrors/{mirror}/partitions',
    tag,
    summary: "List a mirror's partitions",
    description: 'With `state=failed-over`, reports what a failover may have lost.',
    params: MirrorParams,
    query: MirrorPartitionsQuery,
    response: MirrorPartitions,
    async handle({ caller, params: { mirror }, query: { topic, state, offset, limit } }) {
      const topics = (await describeMirror(caller, mirror)).topics.filter(
        ({ name }) => (topic ?? name) === name,
      );
      if (topic !== undefined && topics.length === 0)
        throw kafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `Mirror ${mirror} has no topic ${topic}`);
      const matches = topics.flatMap(toPartitions).filter((each) => (state ?? each.state) === each.state);
      return { partitions: matches.slice(offset, offset + limit), total: matches.length };
    },
  }),
  jsonRoute({
    ...CHANGE,
    id: 'pauseMirror',
    path: '/mirrors/{mirror}/pause',
    summary: 'Pause a mirror or some of its topics',
    body: MirrorSelection,
    response: Empty,
    async handle({ caller, params: { mirror }, body: { topics = null } }) {
      await changeMirror(caller.admin, { type: 'pause', mirror, topics });
      return {};
    },
  }),
  jsonRoute({
    ...CHANGE,
    id: 'resumeMirror',
    path: '/mirrors/{mirror}/resume',
    summary: 'Resume copying, and retry stopped partitions',
    body: ResumeMirrorRequest,
    response: Empty,
    async handle({ caller, params: { mirror }, body: { topics = null, acceptedLosses: losses } }) {
      const acceptedLosses = losses.map((loss) => ({
        ...loss,
        startOffset: Number(loss.startOffset),
        endOffset: Number(loss.endOffset),
      }));
      await changeMirror(caller.admin, { type: 'resume', mirror, topics, acceptedLosses });
      return {};
    },
  }),
  jsonRoute({
    ...CHANGE,
    id: 'previewCutover',
    path: '/mirrors/{mirror}/cutover/preview',
    summary: 'List the topics, blockers and risks of a promotion or failover',
    isReadOnly: true,
    body: CutoverRequest,
    response: Cutover,
    handle: ({ caller, params, body }) => requestCutover(caller, params.mirror, body, true),
  }),
  jsonRoute({
    ...CHANGE,
    id: 'startCutover',
    path: '/mirrors/{mirror}/cutover',
    summary: 'Start a promotion or failover, which makes topics writable',
    description:
      'Fails with 409 if there is a blocker, and with PREVIEW_CHANGED if the topics differ from the preview ' +
      'or there is a new risk. Describe the mirror until the topics are writable, or the promotion has been ' +
      'rolled back.',
    body: CutoverStart,
    maxBodyBytes: MAX_CUTOVER_BODY_BYTES,
    response: Cutover,
    async handle({ caller, params: { mirror }, body: { previewed, ...request } }) {
      if (previewed !== undefined)
        requireSameCutover(request.mode, previewed, await requestCutover(caller, mirror, request, true));
      return await requestCutover(caller, mirror, request, false);
    },
  }),
];

async function describeMirror({ admin }: Caller, name: string): Promise<MirrorDescription> {
  const [mirror] = await describeMirrors(admin, name);
  if (mirror === undefined) throw kafkaError(ErrorCode.RESOURCE_NOT_FOUND, `Mirror ${name} does not exist`);
  return mirror;
}

async function requestCutover(
  { admin }: Caller,
  mirror: string,
  request: CutoverRequest,
  isPreview: boolean,
): Promise<Cutover> {
  const { topics, problems } = await cutOver(admin, {
    mirror,
    mode: request.mode,
    topics: request.topics ?? null,
    isPreview,
  });
  const blockers = problems.filter(({ severity }) => severity === 'blocker');
  if (!isPreview && blockers.length > 0) {
    const messages = blockers.slice(0, MAX_LISTED_BLOCKERS).map(({ message }) => message);
    throw new ApiError(409, 'CUTOVER_BLOCKED', messages.join(' '));
  }
  return {
    topics: [...topics],
    problems: [...blockers, ...problems.filter(({ severity }) => severity !== 'blocker')],
  };
}
