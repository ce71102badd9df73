/** One page of records. The API's cursors guarantee that paging neither skips nor repeats a record. */
import type { VNode } from 'preact';
import { useRef } from 'preact/hooks';
import type { RecordPage } from '../../../src/gateway/api/records/model.ts';
import { Button, IconButton } from '../../ui/button.tsx';
import { api } from '../../ui/data/api.ts';
import { useQuery } from '../../ui/data/query.ts';
import { Select } from '../../ui/form.tsx';
import { formatCount } from '../../ui/format.ts';
import { EmptyState, QueryView } from '../../ui/states.tsx';
import { recordsPath } from './links.ts';
import { ReadNotices } from './notices.tsx';
import { RecordTable } from './record-table.tsx';
import {
  changeView,
  formatParams,
  PAGE_SIZES,
  type RecordView,
  columnParams,
  sourceParams,
  startParams,
} from './view-state.ts';

const SIZE_OPTIONS = PAGE_SIZES.toSorted((a, b) => Number(a) - Number(b)).map((value) => ({
  value,
  label: `${value} per page`,
}));

export function Browse({ topic, view }: { readonly topic: string; readonly view: RecordView }): VNode {
  const body = {
    ...sourceParams(view),
    ...startParams(view),
    ...columnParams(view),
    ...formatParams(view),
    limit: view.limit,
    cursor: view.cursor || undefined,
  };
  const query = useQuery<RecordPage>(JSON.stringify([topic, body]), {
    load: (signal) => api.post(`${recordsPath(topic)}/query`, body, signal),
  });
  const page = query.data;
  // The pager stays enabled while a page loads, so that it keeps the keyboard focus.
  const shown = useRef(page);
  shown.current = page ?? shown.current;
  const isNewestFirst = (shown.current?.direction ?? 'backward') === 'backward';
  const turn = (cursor: string | undefined): void => {
    if (cursor !== undefined) changeView({ cursor });
  };
  return (
    <>
      <div class="records-status">
        <span class="grow muted" role="status">
          {page &&
            `${formatCount(page.records.length, 'record')}, ${isNewestFirst ? 'newest' : 'oldest'} first`}
        </span>
        <IconButton icon="refresh" label="Refresh" onClick={query.refresh} />
        <Select
          label="Page size"
          hideLabel
          value={view.limit}
          options={SIZE_OPTIONS}
          onChange={(limit) => changeView({ limit, cursor: view.cursor })}
        />
        <Button
          small
          icon="chevronLeft"
          disabled={!shown.current?.hasPrevious}
          onClick={() => turn(page?.previous)}
        >
          {isNewestFirst ? 'Newer' : 'Older'}
        </Button>
        <Button small icon="chevronRight" disabled={!shown.current?.hasNext} onClick={() => turn(page?.next)}>
          {isNewestFirst ? 'Older' : 'Newer'}
        </Button>
      </div>
      <QueryView query={query}>
        {(data) => (
          <>
            <ReadNotices topic={topic} errors={data.errors} omitted={data.omitted} />
            {data.records.length > 0 ? <RecordTable records={data.records} /> : <NoRecords page={data} />}
          </>
        )}
      </QueryView>
    </>
  );
}

function NoRecords({ page }: { readonly page: RecordPage }): VNode {
  if (page.errors.length > 0)
    return <EmptyState title="The records could not be read">Refresh to try again.</EmptyState>;
  if (!page.hasNext && page.omitted.some(({ reason }) => reason === 'open-transaction')) {
    const show = <Button onClick={() => changeView({ uncommitted: true })}>Show uncommitted records</Button>;
    return <EmptyState icon="transactions" title="No committed records to show" action={show} />;
  }
  const isEmpty = page.partitions.every((p) => p.startOffset === p.endOffset);
  const action = (
    <Button icon="play" onClick={() => changeView({ live: true })}>
      Wait for new records
    </Button>
  );
  return (
    <EmptyState title={isEmpty ? 'No records yet' : 'No records at this position'} action={action}>
      {page.hasNext
        ? 'This page reached its size limit before it found a record. Continue with the next page.'
        : !isEmpty && 'Choose another start, or go to an adjacent page.'}
    </EmptyState>
  );
}
