/** A search of a topic, which always says how far it got and why it stopped. */
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import type {
  PartitionError,
  SearchEvent,
  Omission,
  TopicRecord,
} from '../../../src/gateway/api/records/model.ts';
import type { QueryParams } from '../../shell/paths.ts';
import { ProgressBar } from '../../ui/badge.tsx';
import { Button } from '../../ui/button.tsx';
import { type ApiError, asApiError } from '../../ui/data/api.ts';
import { streamJsonLines } from '../../ui/data/stream.ts';
import { formatBytes, formatCount, formatInt } from '../../ui/format.ts';
import { EmptyState, Notice } from '../../ui/states.tsx';
import { recordsPath } from './links.ts';
import { ReadError, ReadNotices } from './notices.tsx';
import { addOmissions } from './omissions.ts';
import { describeBounds } from './query/time-range.ts';
import { RecordTable } from './record-table.tsx';
import { useFeed } from './use-feed.ts';
import { type RecordView, recordId, columnParams, selectionParams } from './view-state.ts';

const MATCHES_PER_RUN = 100;
const MAX_RETAINED_MATCHES = 2_000;

type End = Extract<SearchEvent, { type: 'end' }>;
type Progress = Pick<
  End,
  'scannedRecords' | 'scannedBytes' | 'scannedOffsets' | 'totalOffsets' | 'matches' | 'omitted' | 'cursor'
>;
type Status = End['reason'] | 'running' | 'canceled' | 'interrupted';

interface Totals {
  records: number;
  bytes: number;
  offsets: number;
  matches: number;
  omitted: readonly Omission[];
}

const STATUS_TEXT: Readonly<Record<Status, string>> = {
  running: 'Searching…',
  complete: 'Search complete.',
  'match-limit': `Stopped at the limit of ${MATCHES_PER_RUN} matches per run.`,
  'scan-limit': 'Stopped at the scan limit.',
  canceled: 'Canceled before the end.',
  interrupted: 'The connection was lost before the end.',
  error: 'Stopped by an error.',
};

const COUNT_STATUS_TEXT = { ...STATUS_TEXT, running: 'Counting…', complete: 'Count complete.' };

class SearchFeed {
  status: Status = 'running';
  matches: readonly TopicRecord[] = [];
  droppedCount = 0;
  error: Pick<ApiError, 'status' | 'code' | 'message'> | null = null;
  errors: readonly PartitionError[] = [];
  /** Totals of all runs. */
  readonly scanned: Totals = { records: 0, bytes: 0, offsets: 0, matches: 0, omitted: [] };
  remainingOffsets: number | null = null;
  #cursor: string | null = null;
  #controller = new AbortController();
  readonly #path: string;
  readonly #body: QueryParams;
  readonly #onChange: () => void;

  constructor(path: string, body: QueryParams, onChange: () => void) {
    this.#path = path;
    this.#body = body;
    this.#onChange = onChange;
  }

  /** Starts the search, or continues it from where it stopped. */
  start(): void {
    this.#controller.abort();
    this.#controller = new AbortController();
    this.status = 'running';
    this.error = null;
    this.errors = [];
    this.#onChange();
    void this.#run(this.#controller.signal);
  }

  stop(): void {
    this.#controller.abort();
    if (this.status === 'running') this.status = 'canceled';
    this.#onChange();
  }

  async #run(signal: AbortSignal): Promise<void> {
    const body = { ...this.#body, limit: MATCHES_PER_RUN, cursor: this.#cursor ?? undefined };
    const before = { ...this.scanned };
    // A canceled run may have delivered matches after its last cursor.
    const known = new Set(this.matches.map(recordId));
    try {
      for await (const event of streamJsonLines<SearchEvent>(this.#path, { body, signal })) {
        if (event.type !== 'match') this.#advance(before, event);
        else if (!known.has(recordId(event.record))) this.#add(event.record);
        if (event.type === 'end') {
          this.status = event.reason;
          this.error = event.error && { status: 0, ...event.error };
          this.errors = event.errors;
        }
        this.#onChange();
      }
      if (this.status === 'running' && !signal.aborted) this.status = 'interrupted';
    } catch (error) {
      if (signal.aborted) return;
      this.status = 'error';
      this.error = asApiError(error);
    }
    this.#onChange();
  }

  #add(record: TopicRecord): void {
    if (this.matches.length === MAX_RETAINED_MATCHES) this.droppedCount++;
    this.matches = [...this.matches, record].slice(-MAX_RETAINED_MATCHES);
  }

  #advance(before: Totals, progress: Progress): void {
    this.scanned.records = before.records + progress.scannedRecords;
    this.scanned.matches = before.matches + progress.matches;
    this.scanned.bytes = before.bytes + progress.scannedBytes;
    this.scanned.omitted = addOmissions(before.omitted, progress.omitted);
    this.scanned.offsets = before.offsets + Number(progress.scannedOffsets);
    this.remainingOffsets = Number(BigInt(progress.totalOffsets) - BigInt(progress.scannedOffsets));
    this.#cursor = progress.cursor ?? this.#cursor;
  }
}

/** Runs one search. Give it a new key to run another. */
export function Search({ topic, view }: { readonly topic: string; readonly view: RecordView }): VNode {
  const order = view.from === 'end' ? 'newest' : 'oldest';
  const body = { ...selectionParams(view), ...columnParams(view), order: `${order}-first` };
  const feed = useSearch(topic, body);
  const [isCounting, setCounting] = useState(false);
  const { status, matches, scanned, error, droppedCount, remainingOffsets } = feed;
  if (error !== null && remainingOffsets === null && matches.length === 0)
    return <ReadError error={error} filter={view.filter} onRetry={() => feed.start()} />;
  const bounds = describeBounds(view);
  const isComplete = status === 'complete';
  const noMatches = scanned.omitted.length === 0 ? 'No matches' : 'No matches, but records were left out';
  const showsCount = isCounting && !isComplete;
  return (
    <>
      <SearchStatus
        feed={feed}
        texts={STATUS_TEXT}
        matchCount={matches.length + droppedCount}
        suffix={`, ${order} first${bounds && `, ${bounds}`}`}
      >
        {status === 'match-limit' && !isCounting && (
          <Button small onClick={() => setCounting(true)}>
            Count all
          </Button>
        )}
      </SearchStatus>
      {showsCount ? (
        <MatchCount topic={topic} body={body} listErrors={feed.errors} />
      ) : (
        <ReadNotices topic={topic} errors={feed.errors} omitted={scanned.omitted} />
      )}
      {droppedCount > 0 && (
        <Notice>
          The first {formatInt(droppedCount)} matches are no longer listed. Use Export to get all of them.
        </Notice>
      )}
      {matches.length > 0 ? (
        <RecordTable records={matches} />
      ) : (
        <EmptyState icon="search" title={isComplete ? noMatches : 'No matches so far'} />
      )}
    </>
  );
}

function useSearch(topic: string, body: QueryParams): SearchFeed {
  return useFeed((onChange) => new SearchFeed(`${recordsPath(topic)}/search`, body, onChange));
}

interface MatchCountProps {
  readonly topic: string;
  readonly body: QueryParams;
  readonly listErrors: readonly PartitionError[];
}

/** Counts the matches of the entire range on the server. Its omissions include those of the list. */
function MatchCount({ topic, body, listErrors }: MatchCountProps): VNode {
  const feed = useSearch(topic, { ...body, countOnly: true });
  const { errors, scanned } = feed;
  return (
    <>
      <SearchStatus feed={feed} texts={COUNT_STATUS_TEXT} matchCount={scanned.matches} />
      <ReadNotices topic={topic} errors={errors.length > 0 ? errors : listErrors} omitted={scanned.omitted} />
    </>
  );
}

interface SearchStatusProps {
  readonly feed: SearchFeed;
  readonly texts: typeof STATUS_TEXT;
  readonly matchCount: number;
  readonly suffix?: string;
  readonly children?: ComponentChildren;
}

function SearchStatus({ feed, texts, matchCount, suffix, children }: SearchStatusProps): VNode {
  const { status, scanned, error, remainingOffsets } = feed;
  const isRunning = status === 'running';
  const isComplete = status === 'complete';
  return (
    <>
      <div class="records-status">
        <span class="grow">
          <strong role="status">{texts[status]}</strong>{' '}
          <span class="muted">
            {formatCount(matchCount, 'match', 'matches')} in {formatCount(scanned.records, 'record')} (
            {formatBytes(scanned.bytes)}){suffix}
          </span>
        </span>
        <ProgressBar
          label="Search progress"
          fraction={isComplete ? 1 : scanned.offsets / (scanned.offsets + (remainingOffsets ?? 0))}
          tone={isComplete ? 'success' : isRunning ? 'info' : 'warning'}
        />
        {children}
        {!isComplete && (
          <Button
            small
            icon={isRunning ? 'stop' : 'play'}
            onClick={() => (isRunning ? feed.stop() : feed.start())}
          >
            {isRunning ? 'Cancel' : 'Continue'}
          </Button>
        )}
      </div>
      {error && <Notice tone="danger">{error.message}</Notice>}
    </>
  );
}
