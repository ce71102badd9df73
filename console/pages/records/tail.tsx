/** The live tail. Pausing freezes the list while records continue to arrive in the buffer. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { TailEvent, TopicRecord } from '../../../src/gateway/api/records/model.ts';
import { type QueryParams, withQuery } from '../../shell/paths.ts';
import { Badge } from '../../ui/badge.tsx';
import { Button } from '../../ui/button.tsx';
import { ApiError, asApiError } from '../../ui/data/api.ts';
import { streamEvents } from '../../ui/data/stream.ts';
import { formatCount, formatInt } from '../../ui/format.ts';
import { EmptyState, ErrorState, Notice } from '../../ui/states.tsx';
import { PartitionErrors, RecordTable } from './record-table.tsx';
import { useFeed } from './use-feed.ts';
import {
  filterParams,
  formatParams,
  MAX_QUERY_CURSOR_LENGTH,
  type RecordView,
  recordsPath,
  sourceParams,
} from './view-state.ts';

const MAX_TAIL_RECORDS = 1_000;
/** The server sends its status every few seconds, so this much silence means that the connection is dead. */
const MAX_SILENCE_MS = 60_000;

class TailFeed {
  /** Newest first. */
  records: readonly TopicRecord[] = [];
  receivedCount = 0;
  /** Null until the tail has its starting offsets. */
  status: Extract<TailEvent, { type: 'status' }> | null = null;
  error: ApiError | null = null;
  isConnected = false;
  /** Null if the tail can only reconnect at the end of the topic. */
  cursor: string | null = null;
  #controller = new AbortController();
  #silenceTimer: ReturnType<typeof setTimeout> | undefined;
  readonly #path: string;
  readonly #params: QueryParams;
  readonly #onChange: () => void;

  constructor(path: string, params: QueryParams, onChange: () => void) {
    this.#path = path;
    this.#params = params;
    this.#onChange = onChange;
  }

  start(): void {
    this.stop();
    this.#controller = new AbortController();
    this.error = null;
    this.isConnected = false;
    this.#expectEvent();
    this.#onChange();
    void this.#run(this.#controller.signal);
  }

  stop(): void {
    clearTimeout(this.#silenceTimer);
    this.#controller.abort();
  }

  #expectEvent(): void {
    clearTimeout(this.#silenceTimer);
    this.#silenceTimer = setTimeout(() => {
      this.error ??= new ApiError(0, 'TAIL_SILENT', 'The server stopped responding.');
      this.stop();
    }, MAX_SILENCE_MS);
  }

  async #run(signal: AbortSignal): Promise<void> {
    let ending = { code: 'TAIL_CLOSED', message: 'The server closed the live tail.' };
    try {
      const path = withQuery(this.#path, { ...this.#params, cursor: this.cursor });
      for await (const { id, data } of streamEvents(path, { signal })) {
        const event = JSON.parse(data) as TailEvent;
        this.isConnected = true;
        this.#expectEvent();
        this.cursor = id !== null && id.length <= MAX_QUERY_CURSOR_LENGTH ? id : null;
        if (event.type === 'records') {
          this.records = [...event.records.reverse(), ...this.records].slice(0, MAX_TAIL_RECORDS);
          this.receivedCount += event.records.length;
        } else if (event.type === 'status') this.status = event;
        else ending = event.error ?? ending;
        this.#onChange();
      }
      this.error = new ApiError(0, ending.code, ending.message);
    } catch (error) {
      if (!signal.aborted) this.error = asApiError(error);
    }
    this.#onChange();
  }
}

/** Follows one selection of records. Give it a new key to follow another. */
export function Tail({ topic, view }: { readonly topic: string; readonly view: RecordView }): VNode {
  const params = { ...sourceParams(view), ...filterParams(view), ...formatParams(view) };
  const feed = useFeed((onChange) => new TailFeed(`${recordsPath(topic)}/tail`, params, onChange));
  const [paused, setPaused] = useState<Pick<TailFeed, 'records' | 'receivedCount'> | null>(null);
  const { status, error } = feed;
  const { records, receivedCount } = paused ?? feed;
  if (error !== null && status === null) return <ErrorState error={error} onRetry={() => feed.start()} />;
  const state = error ? 'Disconnected' : paused ? 'Paused' : feed.isConnected ? 'Live' : 'Connecting…';
  const droppedCount = receivedCount - records.length;
  const reconnect = (
    <Button small onClick={() => feed.start()}>
      {feed.cursor === null ? 'Restart at the end' : 'Reconnect'}
    </Button>
  );
  return (
    <>
      <div class="records-status">
        <span role="status">
          <Badge tone={state === 'Live' ? 'success' : 'warning'}>{state}</Badge>
        </span>
        <span class="grow muted">
          {formatCount(receivedCount, 'record')} received
          {paused && `, and ${formatInt(feed.receivedCount - receivedCount)} more since the pause`}
          {status && status.lag !== '0' && `, ${formatCount(status.lag, 'offset')} behind`}
        </span>
        <Button
          small
          icon={paused ? 'play' : 'pause'}
          onClick={() => setPaused(paused ? null : { records, receivedCount })}
        >
          {paused ? 'Resume' : 'Pause'}
        </Button>
      </div>
      {error && (
        <Notice tone="danger" action={reconnect}>
          {error.message}
        </Notice>
      )}
      <PartitionErrors errors={status?.errors ?? []} />
      {droppedCount > 0 && (
        <Notice>
          Showing the newest {formatInt(MAX_TAIL_RECORDS)} records; {formatInt(droppedCount)} dropped from
          this list.
        </Notice>
      )}
      {records.length > 0 ? (
        <RecordTable records={records} />
      ) : (
        <EmptyState icon="clock" title="Waiting for records">
          New records {view.q !== '' && 'that match the search '}appear here as they are produced.
        </EmptyState>
      )}
    </>
  );
}
