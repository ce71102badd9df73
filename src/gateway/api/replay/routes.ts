/** The routes that resend, copy and import records, and replay dead letters. */
import { MAX_DESTINATIONS } from '../../../topic-data/write/replay/limits.ts';
import { type Route, streamRoute } from '../../http/route.ts';
import { MAX_IMPORT_BYTES, ReplayEvent, ReplayPreviewEvent, ReplayRequest } from './model.ts';
import { openReplayStream, previewLines, runLines } from './streams.ts';

const replayRoute = {
  tag: 'Replay',
  method: 'POST',
  body: ReplayRequest,
  // Leaves room for base64 and a cursor.
  maxBodyBytes: 1.5 * MAX_IMPORT_BYTES,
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
      `file is a 400 with its line and column. A file has at most ${MAX_IMPORT_BYTES / 1024 ** 2} MiB.`,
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
      `Produces idempotently with \`acks=all\` to at most ${MAX_DESTINATIONS} existing topics. The last ` +
      'line is a `report`, also after a failure, so check its `outcome`. To cancel, stop the stream that ' +
      'the first line names. The run also ends once the gateway notices a disconnection. Resuming from ' +
      'the last `progress` line loses nothing, but duplicates the records that were written after it.',
    isStoppable: true,
    worker: 'write',
    item: ReplayEvent,
    open: (context) => openReplayStream(context, runLines),
  }),
];
