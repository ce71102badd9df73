/** Applies the search options of `odradek consume`, either in a scan or to the records of a consumer. */
import { BrokerError } from '../../base/broker-error.ts';
import { printable } from '../../base/printable.ts';
import { Cluster } from '../../client/cluster.ts';
import { writeBytes } from '../../io/process/output.ts';
import type { SchemaEpoch } from '../../topic-data/codec/schema-epoch.ts';
import type { TopicCodec } from '../../topic-data/codec/topic-codec.ts';
import { Exporter } from '../../topic-data/export/exporter.ts';
import { filterOf, type FilterQuery, type RecordFilter } from '../../topic-data/filter/record-filter.ts';
import { findLatestRecord } from '../../topic-data/scan/latest-record.ts';
import { contentOf, type LogRecord } from '../../topic-data/scan/log-record.ts';
import { describeOmission, isFailure, type Omission, Omissions } from '../../topic-data/scan/omissions.ts';
import { RangeScan } from '../../topic-data/scan/range-scan.ts';
import { planScan, type StartQuery } from '../../topic-data/scan/read-plan.ts';
import { describeTopic, type ReaderOptions, TopicReader } from '../../topic-data/scan/topic-reader.ts';
import { TopicDataError } from '../../topic-data/topic-data-error.ts';
import { UsageError } from '../command-options.ts';
import { showProgress } from '../output/progress.ts';
import type { DecodingFlags } from '../schemas/codec-options.ts';
import { onDemandCodec } from '../schemas/on-demand-codec.ts';
import type { Session } from '../session.ts';
import { parseFilterQuery } from './filter-options.ts';
import type { ConsumedRecord } from './format.ts';
import type { StartPosition } from './offset-ranges.ts';
import type { RecordFormatter } from './printer.ts';
import type { SearchFlags } from './search-options.ts';

const FLUSH_BYTES = 256 * 1024;
const MAX_NOTE_LENGTH = 1000;

export interface ScanRange extends Pick<ReaderOptions, 'isolation'> {
  readonly partitions: readonly number[] | null;
  readonly start: StartPosition | null;
  readonly maxMessages: number | null;
}

interface TopicSearch {
  readonly codec: TopicCodec;
  readonly filter: RecordFilter | null;
  readonly exporter: Exporter | null;
  readonly omissions: Omissions;
}

export class Search {
  readonly #session: Session;
  readonly #flags: SearchFlags;
  readonly #query: FilterQuery;
  readonly #format: RecordFormatter;
  readonly #isInGroup: boolean;
  readonly #topics = new Map<string, TopicSearch>();
  /** Never aborted: a scan has nothing to commit, so a signal may end the process. */
  readonly #signal = new AbortController().signal;
  #count = 0;
  #isOutputOpen = true;

  /**
   * @param format applies unless the flags select fields or CSV
   * @throws UsageError if a filter or field is invalid
   */
  constructor(
    session: Session,
    topics: readonly string[],
    flags: SearchFlags & DecodingFlags,
    { format, schemaEpoch }: { readonly format: RecordFormatter; readonly schemaEpoch: SchemaEpoch },
  ) {
    this.#session = session;
    this.#flags = flags;
    this.#format = format;
    this.#isInGroup = (flags.group ?? flags.shareGroup) !== undefined;
    const query = parseFilterQuery(flags, session.ports.clock.wallMs());
    // In a group, --since only positions the partitions that have no committed offset.
    this.#query = this.#isInGroup ? { ...query, since: undefined } : query;
    const { field = [], csv = false } = flags;
    try {
      for (const topic of topics) {
        const codec = onDemandCodec(topic, flags, session.ports.clock, schemaEpoch);
        const exporter = csv || field.length > 0 ? new Exporter(csv ? 'csv' : 'jsonl', field, codec) : null;
        this.#topics.set(topic, {
          codec,
          filter: filterOf(this.#query, codec),
          exporter,
          omissions: new Omissions(),
        });
      }
    } catch (error) {
      throw error instanceof TopicDataError ? new UsageError(error.message) : error;
    }
  }

  async printHeader(): Promise<void> {
    const [first] = this.#topics.values();
    if (first?.exporter?.header) await this.#write([Buffer.from(first.exporter.header)]);
  }

  /** Filters and formats a consumer's record. */
  readonly formatRecord: RecordFormatter = async (consumed) => {
    const { topic, partition, record } = consumed;
    const { filter, omissions } = this.#topics.get(topic) as TopicSearch;
    const verdict =
      (await filter?.test({ ...record, partition, timestampMs: Number(record.timestampMs) })) ?? true;
    if (typeof verdict !== 'boolean') omissions.addRecord(partition, record.offset, verdict);
    const bytes = verdict === true ? await this.#formatMatch(consumed) : null;
    if (this.#isInGroup && this.#flags.skipErrors !== true && omissions.failure !== undefined)
      throw new BrokerError(
        'RECORDS_OMITTED',
        'Stopped before consuming that record; use --skip-errors to discard it',
      );
    // The counts are reported on exit, and until then a misspelled field would look like an idle topic.
    const omission = typeof verdict === 'boolean' ? undefined : omissions.get(verdict.reason);
    if (this.#flags.follow === true && omission?.count === 1)
      this.#session.note(`odradek: ${messageOf(topic, omission)}`);
    return bytes;
  };

  /** Prints the matches in one topic after the other, and returns their number. */
  async scan(range: ScanRange): Promise<number> {
    const { ports, clientOptions, timeoutMs } = this.#session;
    const cluster = new Cluster(ports, clientOptions);
    try {
      for (const [topic, search] of this.#topics) {
        if (this.#count === range.maxMessages || !this.#isOutputOpen) break;
        const options = { topic, isolation: range.isolation, retryMs: timeoutMs, signal: this.#signal };
        const reader = new TopicReader(cluster, await describeTopic(cluster, topic, timeoutMs), options);
        const scan = await (this.#flags.latest === true
          ? this.#printLatest(reader, search, range)
          : this.#printRange(reader, search, range));
        for (const error of scan.errors.values()) this.#session.fail(error);
        for (const omission of scan.omissions.list()) search.omissions.add(omission);
      }
    } finally {
      cluster.close();
    }
    return this.#count;
  }

  reportOmissions(): void {
    for (const [topic, { omissions }] of this.#topics) {
      for (const omission of omissions.list()) {
        const message = messageOf(topic, omission);
        if ((isFailure(omission) || omission.reason === 'deleted') && this.#flags.skipErrors !== true)
          this.#session.fail(new BrokerError('RECORDS_OMITTED', message));
        else this.#session.note(`odradek: ${message}`);
      }
    }
  }

  async #printLatest(
    reader: TopicReader,
    { codec }: TopicSearch,
    { partitions }: ScanRange,
  ): Promise<RangeScan> {
    const { record, scan } = await findLatestRecord(reader, codec, {
      key: this.#flags.key as string,
      partition: partitions ?? [],
    });
    if (record === null) return scan;
    const consumed = toConsumed(reader.topic, record);
    this.#count++;
    await this.#write([await this.#formatMatch(consumed)]);
    if (consumed.record.value === null) this.#session.note('The latest record is a tombstone.');
    return scan;
  }

  async #printRange(
    reader: TopicReader,
    { filter }: TopicSearch,
    { partitions, start, maxMessages }: ScanRange,
  ): Promise<RangeScan> {
    const order = this.#flags.newestFirst === true ? 'newest-first' : 'oldest-first';
    const plan = await planScan(reader, {
      ...this.#query,
      ...startQueryOf(start),
      partition: partitions ?? [],
      order,
    });
    const scan = new RangeScan(reader, plan, filter, { maxRecords: maxMessages ?? undefined });
    const lines: Buffer[] = [];
    let sizeBytes = 0;
    for await (const record of scan.records()) {
      if (record !== null) {
        const line = await this.#formatMatch(toConsumed(reader.topic, record));
        lines.push(line);
        sizeBytes += line.length;
        if (++this.#count === maxMessages) break;
        if (sizeBytes < FLUSH_BYTES) continue;
      }
      await this.#write(lines.splice(0));
      sizeBytes = 0;
      if (!this.#isOutputOpen) break;
      showProgress(`${scan.scannedRecords} records read`, { printing: true });
    }
    await this.#write(lines);
    return scan;
  }

  async #formatMatch(consumed: ConsumedRecord): Promise<Buffer> {
    const { exporter, omissions } = this.#topics.get(consumed.topic) as TopicSearch;
    if (exporter !== null) return Buffer.from(await exporter.line(consumed, omissions));
    return (await this.#format(consumed)) ?? Buffer.alloc(0);
  }

  async #write(lines: readonly Buffer[]): Promise<void> {
    if (lines.length > 0) this.#isOutputOpen = await writeBytes(Buffer.concat(lines), this.#signal);
  }
}

function messageOf(topic: string, omission: Omission): string {
  return printable(`${topic}: ${describeOmission(omission)}`, MAX_NOTE_LENGTH);
}

/** A start time is part of the filter. */
function startQueryOf(start: StartPosition | null): StartQuery {
  if (start?.kind === 'offset') return { offset: String(start.offset) };
  if (start?.kind === 'newest') return { last: start.count };
  return start?.kind === 'latest' ? { last: 0 } : {};
}

function toConsumed(topic: string, record: LogRecord): ConsumedRecord {
  const content = contentOf(record);
  return { topic, partition: record.partition, record: { ...content, headers: [...content.headers] } };
}
