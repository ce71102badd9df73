/** The live tail. Pausing freezes the list while records continue to arrive in the buffer. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Badge } from '../../ui/badge.tsx';
import { Button } from '../../ui/button.tsx';
import { formatCount, formatInt } from '../../ui/format.ts';
import { EmptyState, Notice } from '../../ui/states.tsx';
import { recordsPath } from './links.ts';
import { ReadError, ReadNotices } from './notices.tsx';
import { RecordTable } from './record-table.tsx';
import { MAX_TAIL_RECORDS, TailFeed } from './tail-feed.ts';
import { useFeed } from './use-feed.ts';
import {
  columnParams,
  filterParams,
  formatParams,
  hasConditions,
  type RecordView,
  sourceParams,
} from './view-state.ts';

/** Follows one selection of records. Give it a new key to follow another. */
export function Tail({ topic, view }: { readonly topic: string; readonly view: RecordView }): VNode {
  const params = {
    ...sourceParams(view),
    ...filterParams(view),
    ...formatParams(view),
    ...columnParams(view),
  };
  const feed = useFeed((onChange) => new TailFeed(`${recordsPath(topic)}/tail`, params, onChange));
  const [paused, setPaused] = useState<Pick<TailFeed, 'records' | 'receivedCount'> | null>(null);
  const { status, error } = feed;
  const { records, receivedCount } = paused ?? feed;
  if (error !== null && status === null)
    return <ReadError error={error} filter={view.filter} onRetry={() => feed.start()} />;
  const state = error ? 'Disconnected' : paused ? 'Paused' : feed.isConnected ? 'Live' : 'Connecting…';
  const droppedCount = records.length < MAX_TAIL_RECORDS ? 0 : receivedCount - records.length;
  const reconnect = (
    <Button small onClick={() => feed.start()}>
      Reconnect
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
      <ReadNotices topic={topic} omitted={feed.omitted} errors={status?.errors ?? []} />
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
          New records {hasConditions(view) && 'that match the search '}appear here as they are produced.
        </EmptyState>
      )}
    </>
  );
}
