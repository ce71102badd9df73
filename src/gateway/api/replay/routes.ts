/** The routes that resend, copy and import records, and replay dead letters. */
import { MAX_DESTINATIONS } from '../../../topic-data/write/replay/limits.ts';
import { jsonRoute, type Route, streamRoute } from '../../http/route.ts';
import { onTopic } from '../authorize.ts';
import { Empty } from '../common.ts';
import { TopicParams } from '../records/model.ts';
import { decodeBase64 } from './job.ts';
import {
  MAX_INLINE_FILE_BYTES,
  MAX_UPLOAD_PART_BYTES,
  MAX_UPLOADS,
  ReplayEvent,
  ReplayPreviewEvent,
  ReplayRequest,
  Upload,
  UPLOAD_IDLE_MS,
  UploadPart,
  UploadRequest,
} from './model.ts';
import { openReplayStream, previewLines, runLines } from './streams.ts';
import { uploadsOf } from './uploads.ts';

const replayRoute = {
  tag: 'Replay',
  method: 'POST',
  body: ReplayRequest,
  // Leaves room for base64 and a cursor.
  maxBodyBytes: 1.5 * MAX_INLINE_FILE_BYTES,
  produces: 'application/x-ndjson',
  maxConcurrent: { total: 4, perUser: 3 },
  memoryAdvice: 'Use odradek replay for very large records',
} as const;

export const REPLAY_ROUTES: readonly Route[] = [
  streamRoute({
    ...replayRoute,
    id: 'previewReplay',
    path: '/replays/preview',
    summary: 'Preview a resend, copy, import or dead-letter replay',
    description:
      'Reads the entire source and writes nothing. The last line is a `preview` or an `error`. An invalid ' +
      `file is a 400 with its line and column. Upload a file that exceeds ${MAX_INLINE_FILE_BYTES / 1024 ** 2} MiB.`,
    isReadOnly: true,
    worker: 'scan',
    item: ReplayPreviewEvent,
    open: (context) => openReplayStream(context, previewLines),
  }),
  streamRoute({
    ...replayRoute,
    id: 'runReplay',
    path: '/replays',
    summary: 'Resend, copy or import records, or replay dead letters',
    description:
      `Writes to at most ${MAX_DESTINATIONS} existing topics. The last line is a \`report\`, also after a ` +
      'failure, so check its `outcome`. To cancel, stop the stream that the first line names, or disconnect. ' +
      'A range, a file and dead letters are written in transactions that also store the position, so ' +
      'repeating the request writes only the records that remain. Without a cursor, repeating a finished ' +
      'import is a 409 `ALREADY_REPLAYED`.',
    isStoppable: true,
    worker: 'write',
    item: ReplayEvent,
    open: (context) => openReplayStream(context, runLines),
  }),
  jsonRoute({
    id: 'createUpload',
    tag: 'Replay',
    method: 'POST',
    path: '/topics/{topic}/uploads',
    summary: 'Start uploading a file to import',
    description:
      `Requires Write on the topic. The gateway keeps a user's latest ${MAX_UPLOADS} files in its temporary ` +
      `directory, until they have been unused for ${UPLOAD_IDLE_MS / 60_000} minutes.`,
    params: TopicParams,
    body: UploadRequest,
    response: Upload,
    async handle(context) {
      await onTopic('WRITE')(context);
      return { uploadId: await uploadsOf(context.caller).create(context.body.sizeBytes) };
    },
  }),
  jsonRoute({
    id: 'appendToUpload',
    tag: 'Replay',
    method: 'POST',
    path: '/uploads/{uploadId}',
    summary: 'Send the next part of a file',
    params: Upload,
    body: UploadPart,
    maxBodyBytes: 1.5 * MAX_UPLOAD_PART_BYTES,
    response: Empty,
    async handle({ caller, params, body }) {
      await uploadsOf(caller).append(params.uploadId, body.position, decodeBase64(body.base64, 'base64'));
      return {};
    },
  }),
  jsonRoute({
    id: 'deleteUpload',
    tag: 'Replay',
    method: 'DELETE',
    path: '/uploads/{uploadId}',
    summary: 'Discard an uploaded file',
    params: Upload,
    response: Empty,
    handle({ caller, params }) {
      uploadsOf(caller).delete(params.uploadId);
      return Promise.resolve({});
    },
  }),
];
