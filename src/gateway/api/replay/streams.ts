/** Streams the preview or the run of a replay. */
import type { CompressionCodec } from '../../../io/compute.ts';
import type { OutgoingRecord } from '../../../topic-data/write/destination.ts';
import { openReplay, type Replay } from '../../../topic-data/write/replay.ts';
import type { ReplayReport } from '../../../topic-data/write/replay/run.ts';
import type { SourcePosition, SourceRange } from '../../../topic-data/write/replay/source.ts';
import { CLUSTER_TIMEOUT_MS } from '../../auth/caller.ts';
import type { RouteContext, StreamBody } from '../../http/route.ts';
import { codecOf } from '../records/codec.ts';
import { omittedOf, problemOf } from '../records/problem.ts';
import { DELIVERY_TIMEOUT_MS } from '../records/produce/producer-pool.ts';
import { COMPRESSION_NAMES, LIST_LIMITS, RecordRenderer } from '../records/render.ts';
import { jobOf } from './job.ts';
import type { ReplayEvent, ReplayPreview, ReplayPreviewEvent, ReplayRequest, ReplaySample } from './model.ts';

type ReplayContext = RouteContext<unknown, unknown, ReplayRequest>;
type Lines = AsyncGenerator<string, void, void>;
type Offsets = 'startOffset' | 'endOffset';

export async function openReplayStream(
  context: ReplayContext,
  linesOf: (replay: Replay, context: ReplayContext) => Lines,
): Promise<StreamBody> {
  const { body, caller, signal, stop } = context;
  const compression = COMPRESSION_NAMES.indexOf(body.compression ?? 'none') as CompressionCodec;
  const replay = await openReplay(
    jobOf(body, context.readUpload, context.caller.ports.clock.wallMs()),
    { ...body, compression, optionStyle: 'field' },
    {
      ports: caller.ports,
      clientOptions: { ...caller.clientOptions, requestTimeoutMs: CLUSTER_TIMEOUT_MS },
      admin: caller.admin,
      registryTopic: context.config.registry?.topic,
      timeoutMs: DELIVERY_TIMEOUT_MS,
      stopSignal: AbortSignal.any([signal, stop.signal]),
      codecOf: (topic, options) =>
        codecOf(context, topic, options ?? { logicalTypes: body.file?.logicalTypes }),
    },
  );
  return { chunks: linesOf(replay, context), close: () => void replay.close() };
}

export async function* previewLines(replay: Replay, context: ReplayContext): Lines {
  try {
    for await (const event of replay.preview((record, source) => renderSample(context, record, source)))
      yield line(event.type === 'progress' ? event : { ...event, ...unwrittenOf(event) });
  } catch (error) {
    yield line({ type: 'error', error: problemOf(error) });
  }
}

export async function* runLines(replay: Replay, { stop }: ReplayContext): Lines {
  yield line({ type: 'started', streamId: stop.id });
  for await (const event of replay.run()) {
    const ranges = event.ranges.map(withInt64Offsets);
    if (event.type === 'progress') yield line({ ...event, ranges, omitted: omittedOf(event.omitted) });
    else yield line({ ...event, ranges, ...unwrittenOf(event) });
  }
}

async function renderSample(
  context: ReplayContext,
  record: OutgoingRecord,
  source: SourcePosition,
): Promise<ReplaySample> {
  const { range, deadLetters } = context.body;
  const codec = codecOf(context, range?.topic ?? record.topic, {
    logicalTypes: true,
    ...(range ?? deadLetters),
  });
  return {
    topic: record.topic,
    partition: record.partition ?? null,
    sourcePartition: source.partition,
    sourceOffset: String(source.offset),
    ...(await new RecordRenderer(codec, LIST_LIMITS).renderContent(record)),
  };
}

function unwrittenOf({
  problems,
  omitted,
}: Pick<ReplayReport, 'problems' | 'omitted'>): Pick<ReplayPreview, 'problems' | 'omitted'> {
  return {
    problems: problems.map(withInt64Offsets),
    omitted: omittedOf(omitted),
  };
}

function withInt64Offsets<T extends SourceRange>(range: T): Omit<T, Offsets> & Record<Offsets, string> {
  return { ...range, startOffset: String(range.startOffset), endOffset: String(range.endOffset) };
}

function line(event: ReplayEvent | ReplayPreviewEvent): string {
  return `${JSON.stringify(event)}\n`;
}
