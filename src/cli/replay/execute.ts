/** Previews a replay, asks for confirmation, runs it and prints the report. */
import { BrokerError } from '../../base/broker-error.ts';
import { pluralize } from '../../base/units.ts';
import { exitAfterOutput } from '../../io/process/output.ts';
import type { TopicCodec } from '../../topic-data/codec/topic-codec.ts';
import { TopicDataError } from '../../topic-data/topic-data-error.ts';
import { openReplay, type Replay, type ReplayJob } from '../../topic-data/write/replay.ts';
import type { ReplayChoices } from '../../topic-data/write/replay/options.ts';
import type { ReplayProgress } from '../../topic-data/write/replay/preview.ts';
import type { ReplayCheckpoint, ReplayReport } from '../../topic-data/write/replay/run.ts';
import type { SchemaCheck } from '../../topic-data/write/schema-check.ts';
import { type ConfirmationFlags, parseChoice, parseInteger, UsageError } from '../command-options.ts';
import { showProgress } from '../output/progress.ts';
import { CODECS } from '../produce/produce.ts';
import { createSchemaCheck } from '../produce/schema-check.ts';
import type { DecodingFlags } from '../schemas/codec-options.ts';
import { onDemandCodec } from '../schemas/on-demand-codec.ts';
import { confirm, type Session, withSession } from '../session.ts';
import { ShutdownSignal } from '../shutdown-signal.ts';
import { formatCheckpoint, formatPreview, formatReport, type ReportContext, toSample } from './output.ts';

export interface ReplayFlags extends DecodingFlags, ConfirmationFlags, Omit<ReplayChoices, 'cursor'> {
  readonly to?: string;
  readonly compression: string;
  readonly rate?: string;
  readonly resume?: string;
  readonly dryRun?: boolean;
}

export async function executeReplay(job: ReplayJob, flags: ReplayFlags): Promise<void> {
  const options = {
    ...flags,
    cursor: flags.resume,
    compression: parseChoice('--compression', flags.compression, CODECS),
    recordsPerSecond: flags.rate === undefined ? undefined : parseInteger('--rate', flags.rate, 1),
  };
  const isFile = job.kind === 'file';
  await withSession(flags, async (session) => {
    const codecOf = (topic: string): TopicCodec => onDemandCodec(topic, flags, session.ports.clock);
    const stop = new AbortController();
    const schemaCheckOf = (topic: string): SchemaCheck => createSchemaCheck(session, topic, flags);
    const clients = { ...session, codecOf, schemaCheckOf, stopSignal: stop.signal };
    const replay = await openReplay(job, options, clients).catch(throwAsUsageError);
    try {
      const previewing = replay.preview((record) =>
        toSample(record, codecOf(job.kind === 'range' ? job.topic : record.topic).withLogicalTypes()),
      );
      for await (const preview of previewing) {
        if (preview.type === 'progress') {
          printProgress(preview, 'found');
          continue;
        }
        const lines = formatPreview(preview, isFile);
        if (flags.dryRun === true) return print(session, preview, lines);
        for (const line of [...lines, '']) session.note(line);
        if (preview.records > 0 && !(await confirm(flags, `Write ${pluralize(preview.records, 'record')}`)))
          return;
      }
      await runReplay(session, replay, stop, { isFile, giveUp: flags.giveUp === true });
    } finally {
      await replay.close();
    }
  });
}

async function runReplay(
  session: Session,
  replay: Replay,
  stop: AbortController,
  context: ReportContext,
): Promise<void> {
  let checkpoint: ReplayCheckpoint | null = null;
  const shutdown = new ShutdownSignal(() => {
    for (const line of checkpoint === null ? [] : formatCheckpoint(checkpoint)) session.note(line);
  });
  shutdown.abortSignal.addEventListener('abort', () => stop.abort());
  for await (const event of replay.run()) {
    checkpoint = event.type === 'progress' ? event : null;
    if (event.type === 'progress') {
      printProgress(event, 'written');
      continue;
    }
    printReport(session, event, context);
    if (event.outcome === 'canceled') await exitAfterOutput(shutdown.exitCode);
  }
}

function print(session: Session, event: object, lines: readonly string[]): void {
  for (const line of session.json ? [JSON.stringify(event)] : lines) session.out(line);
}

function printProgress({ records, fractionRead }: ReplayProgress, verb: string): void {
  showProgress(`${records} records ${verb} (${Math.floor(100 * fractionRead)} %)`);
}

function printReport(session: Session, report: ReplayReport, context: ReportContext): void {
  const { outcome, error, failed, skipped } = report;
  print(session, report, formatReport(report, context));
  if (error !== null) session.fail(new BrokerError(error.code, error.message));
  else if (failed + skipped > 0 || outcome === 'incomplete')
    session.fail(new BrokerError('REPLAY_INCOMPLETE', 'some records were not written'));
}

function throwAsUsageError(error: unknown): never {
  if (error instanceof TopicDataError && error.kind === 'invalid')
    throw new UsageError(`${error.message.replace(/\.$/, '')}; nothing was written`);
  throw error;
}
