import type { Clock } from '../../io/clock.ts';
import { BatchView, isCompleteBatch } from '../../records/batch.ts';
import type { RecordSink, RecordSource } from '../record-source.ts';
import { SourceError } from '../source-catalog.ts';
import type { LogChunk } from './log-reader.ts';

type Target = Pick<RecordSink, 'topic' | 'partition' | 'sourceTopicId'>;
type Sink = { -readonly [Key in keyof RecordSink]: RecordSink[Key] };

/**
 * Reads a partition through a `RecordSource`. Sequential reads share a sink, because adding one lists a
 * bucket again. A write completes only when the next read begins, which bounds the memory.
 */
export class SourceReader {
  readonly #source: RecordSource;
  readonly #target: Target;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  #sink: Sink | null = null;
  #pendingWrite: (() => void) | null = null;
  #settle: (result: LogChunk | string) => void = () => undefined;

  constructor(source: RecordSource, target: Target, clock: Clock, timeoutMs: number) {
    this.#source = source;
    this.#target = target;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /** Only one read may be in flight. Rejects with a `SourceError`. */
  read(offset: number): Promise<LogChunk> {
    return new Promise((resolve, reject) => {
      const clock = this.#clock;
      const timer = clock.schedule(clock.monotonicMs() + this.#timeoutMs, () => this.#end('timed out'));
      this.#settle = (result) => {
        this.#settle = () => undefined;
        clock.cancel(timer);
        if (typeof result === 'string') reject(new SourceError(`cannot read offset ${offset}: ${result}`));
        else resolve(result);
      };
      if (this.#sink?.fetchOffset === offset) return this.#completeWrite();
      this.close();
      this.#sink = this.#createSink(offset);
      this.#source.add(this.#sink);
    });
  }

  close(): void {
    const sink = this.#sink;
    if (sink === null) return;
    this.#sink = null;
    sink.isEnded = true;
    this.#source.remove(sink);
    this.#completeWrite();
  }

  #createSink(fetchOffset: number): Sink {
    const end = (result: LogChunk | string): void => {
      if (!sink.isEnded) this.#end(result);
    };
    const sink: Sink = {
      ...this.#target,
      fetchOffset,
      isEnded: false,
      lastCopied: null,
      begin: (_offsets, done) => done(),
      write: (records, { highWatermark }, done) => {
        if (sink.isEnded || records.length === 0) return done();
        const batch = new BatchView();
        for (let position = 0; isCompleteBatch(records, position); position += batch.sizeBytes)
          sink.fetchOffset = batch.moveTo(records, position).endOffset;
        this.#pendingWrite = done;
        this.#settle({ records: Buffer.from(records), highWatermark });
      },
      reportMissing: (missingEndOffset) => end({ missingEndOffset }),
      interrupt: end,
      stop: (_cause, reason) => end(reason),
    };
    return sink;
  }

  #completeWrite(): void {
    const done = this.#pendingWrite;
    this.#pendingWrite = null;
    done?.();
  }

  #end(result: LogChunk | string): void {
    this.close();
    this.#settle(result);
  }
}
