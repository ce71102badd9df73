/** Resends, copies, imports and dead-letter replays. They differ only in their source. */
import type { Admin } from '../../client/admin/admin.ts';
import { type ClientOptions, type ClientPorts, Cluster } from '../../client/cluster.ts';
import { Producer } from '../../client/producer/producer.ts';
import type { CompressionCodec } from '../../io/compute.ts';
import type { SecurityPorts } from '../../io/secrets.ts';
import { describeTopic, TopicReader } from '../scan/topic-reader.ts';
import { placeRecord } from './destination.ts';
import { Destinations } from './replay/destinations.ts';
import { type ReplayChoices, schemaMismatch } from './replay/options.ts';
import { Positions } from './replay/positions.ts';
import {
  previewReplay,
  type ReplayPreview,
  type ReplayProgress,
  type SampleRenderer,
} from './replay/preview.ts';
import { type ReplayCheckpoint, type ReplayReport, ReplayRun } from './replay/run.ts';
import type { ReplaySource } from './replay/source.ts';
import { IdempotentWriter, TransactionalWriter } from './replay/writers.ts';
import type { SourceContext } from './sources/context.ts';
import { type DeadLetterReplay, openDeadLetters } from './sources/dead-letter-source.ts';
import { type FileImport, openFile } from './sources/file-source.ts';
import { openCopy, type RangeCopy } from './sources/range-source.ts';
import { openResend, type Resend } from './sources/resend-source.ts';
import { SchemaCheck } from './schema-check.ts';

export type ReplayJob = Resend | RangeCopy | DeadLetterReplay | FileImport;

export interface ReplayOptions extends ReplayChoices {
  readonly compression: CompressionCodec;
  readonly recordsPerSecond?: number | undefined;
}

export interface ReplayClients extends Pick<SourceContext, 'codecOf'> {
  readonly ports: ClientPorts & Pick<SecurityPorts, 'secrets'>;
  readonly clientOptions: ClientOptions;
  readonly admin: Admin;
  /** Defaults to the brokers' setting. */
  readonly registryTopic?: string | undefined;
  /** Defaults to asking the registry of the topic's codec. */
  readonly schemaCheckOf?: (topic: string) => SchemaCheck;
  /** How long a read or a write is retried. */
  readonly timeoutMs: number;
  /** Stops reading. A run still completes the window that it is writing, and reports. */
  readonly stopSignal: AbortSignal;
}

export interface Replay {
  preview<Sample>(render: SampleRenderer<Sample>): AsyncIterable<ReplayProgress | ReplayPreview<Sample>>;
  run(): AsyncIterable<ReplayCheckpoint | ReplayReport>;
  /** Completes the window that is being written, because an open transaction would block consumers. */
  close(): Promise<void>;
}

/** Validates the job and fixes the ranges that it reads. Nothing is written yet. */
export async function openReplay(
  job: ReplayJob,
  options: ReplayOptions,
  clients: ReplayClients,
): Promise<Replay> {
  const { ports, clientOptions, timeoutMs } = clients;
  const closing = new AbortController();
  const signal = AbortSignal.any([clients.stopSignal, closing.signal]);
  const { compression, recordsPerSecond = Number.POSITIVE_INFINITY } = options;
  const { clock } = ports;
  const cluster = new Cluster(ports, clientOptions);
  const context = newContext(cluster, options, { ...clients, stopSignal: signal });
  const { destinations, positions } = context;
  const source = await openSource(job, context).catch((error: unknown) => {
    cluster.close();
    throw error;
  });
  const { position } = source;
  const producer = new Producer(ports, {
    ...clientOptions,
    ...(position && { transactionalId: position.id }),
    compression,
    deliveryTimeoutMs: timeoutMs,
    allowAutoCreateTopics: false,
  });
  const writer =
    position === null
      ? new IdempotentWriter({ producer, destinations }, source)
      : new TransactionalWriter({ producer, destinations }, source, position, positions);
  let isPreviewed = options.cursor !== undefined;
  let run: ReplayRun | undefined;
  return {
    async *preview(render) {
      yield* previewReplay(source, destinations, clock, render);
      isPreviewed = true;
    },
    run() {
      run = new ReplayRun({
        source,
        choices: options,
        destinations,
        writer,
        clock,
        stopSignal: signal,
        recordsPerSecond,
        isPreviewed,
      });
      return run.events();
    },
    async close() {
      closing.abort();
      await run?.settled();
      producer.close();
      cluster.close();
    },
  };
}

function newContext(cluster: Cluster, options: ReplayOptions, clients: ReplayClients): SourceContext {
  const { ports, admin, timeoutMs, stopSignal: signal } = clients;
  const { schemaCheckOf = (topic) => SchemaCheck.of(clients.codecOf(topic)) } = clients;
  const schemaChecks = new Map<string, SchemaCheck>();
  return {
    options,
    ports,
    destinations: new Destinations(cluster, admin, options, clients.registryTopic),
    positions: new Positions({ cluster, admin, timeoutMs, signal }, ports.secrets, options),
    signal,
    place: (record, destination, defaults) =>
      placeRecord(
        record,
        destination,
        {
          partitioning: options.partitioning ?? defaults.partitioning,
          timestamps: options.timestamps ?? defaults.timestamps,
          allowInternal: options.allowInternal,
          optionStyle: options.optionStyle,
        },
        ports.clock.wallMs(),
      ),
    codecOf: (topic, formats) => clients.codecOf(topic, formats),
    requireSchema(record, source, position) {
      if (options.force === true) return undefined;
      return schemaChecks
        .getOrInsertComputed(record.topic, schemaCheckOf)
        .check(record, source)
        ?.then((mismatch) => {
          if (mismatch === null) return;
          const where =
            position === undefined ? '' : `Partition ${position.partition}, offset ${position.offset}: `;
          throw schemaMismatch(where + mismatch.reason, options);
        });
    },
    async openReader(topic) {
      const info = await describeTopic(cluster, topic, timeoutMs);
      return new TopicReader(cluster, info, {
        topic,
        isolation: 'read_committed',
        retryMs: timeoutMs,
        signal,
      });
    },
  };
}

async function openSource(job: ReplayJob, context: SourceContext): Promise<ReplaySource> {
  if (job.kind === 'record') return await openResend(job, context);
  const source =
    job.kind === 'file'
      ? await openFile(job, context)
      : await (job.kind === 'range' ? openCopy(job, context) : openDeadLetters(job, context));
  context.positions.requireNoRepetition(source);
  return source;
}
