/** Resends, copies, imports and dead-letter replays. They differ only in their source. */
import type { Admin } from '../../client/admin/admin.ts';
import { type ClientOptions, type ClientPorts, Cluster } from '../../client/cluster.ts';
import { Producer } from '../../client/producer/producer.ts';
import type { CompressionCodec } from '../../io/compute.ts';
import { describeTopic, TopicReader } from '../scan/topic-reader.ts';
import { Destinations } from './replay/destinations.ts';
import {
  previewReplay,
  type ReplayPreview,
  type ReplayProgress,
  type SampleRenderer,
} from './replay/preview.ts';
import { type ReplayCheckpoint, type ReplayReport, ReplayRun } from './replay/run.ts';
import type { ReplaySource } from './replay/source.ts';
import type { SourceContext, SourceOptions } from './sources/context.ts';
import { type DeadLetterReplay, openDeadLetters } from './sources/dead-letter-source.ts';
import { type FileImport, openFile } from './sources/file-source.ts';
import { openCopy, type RangeCopy } from './sources/range-source.ts';
import { openResend, type Resend } from './sources/resend-source.ts';

export type ReplayJob = Resend | RangeCopy | DeadLetterReplay | FileImport;

export interface ReplayOptions extends SourceOptions {
  readonly compression: CompressionCodec;
  readonly recordsPerSecond?: number | undefined;
}

export interface ReplayClients extends Pick<SourceContext, 'codecOf'> {
  readonly ports: ClientPorts;
  readonly clientOptions: ClientOptions;
  readonly admin: Admin;
  /** Defaults to the brokers' setting. */
  readonly registryTopic?: string | undefined;
  /** How long a read or a write is retried. */
  readonly timeoutMs: number;
  /** Stops reading. A run still awaits the records that it has sent, and reports. */
  readonly stopSignal: AbortSignal;
}

export interface Replay {
  preview<Sample>(render: SampleRenderer<Sample>): AsyncIterable<ReplayProgress | ReplayPreview<Sample>>;
  run(): AsyncIterable<ReplayCheckpoint | ReplayReport>;
  /** Drops the records that have not been sent. */
  close(): void;
}

/** Validates the job and fixes the ranges that it reads. Nothing is written yet. */
export async function openReplay(
  job: ReplayJob,
  options: ReplayOptions,
  clients: ReplayClients,
): Promise<Replay> {
  const { ports, clientOptions, admin, timeoutMs, stopSignal: signal } = clients;
  const { compression, recordsPerSecond = Number.POSITIVE_INFINITY } = options;
  const { clock } = ports;
  const cluster = new Cluster(ports, clientOptions);
  const destinations = new Destinations(cluster, admin, compression !== 0, clients.registryTopic);
  const context: SourceContext = {
    options,
    ports,
    destinations,
    signal,
    codecOf: (topic, formats) => clients.codecOf(topic, formats),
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
  const source = await openSource(job, context).catch((error: unknown) => {
    cluster.close();
    throw error;
  });
  const producer = new Producer(ports, {
    ...clientOptions,
    compression,
    deliveryTimeoutMs: timeoutMs,
    allowAutoCreateTopics: false,
  });
  return {
    preview: (render) => previewReplay(source, destinations, clock, render),
    run: () =>
      new ReplayRun({ source, destinations, producer, clock, stopSignal: signal, recordsPerSecond }).events(),
    close() {
      producer.close();
      cluster.close();
    },
  };
}

function openSource(job: ReplayJob, context: SourceContext): Promise<ReplaySource> {
  if (job.kind === 'record') return openResend(job, context);
  if (job.kind === 'range') return openCopy(job, context);
  return job.kind === 'file' ? openFile(job, context) : openDeadLetters(job, context);
}
