/** The latest record for a key, which opens next to the list. */
import type { VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import type { LatestRecord } from '../../../src/gateway/api/records/model.ts';
import { withQuery } from '../../shell/paths.ts';
import { setQueryParams } from '../../shell/router.ts';
import { Button, IconButton } from '../../ui/button.tsx';
import { useQuery } from '../../ui/data/query.ts';
import { formatCount } from '../../ui/format.ts';
import { EmptyState, Notice, QueryView } from '../../ui/states.tsx';
import { recordsPath } from './links.ts';
import { ReadNotices } from './notices.tsx';
import { RecordTable } from './record-table.tsx';
import {
  changeView,
  columnParams,
  formatParams,
  type RecordView,
  recordId,
  sourceParams,
} from './view-state.ts';

export function Latest({ topic, view }: { readonly topic: string; readonly view: RecordView }): VNode {
  const params = { key: view.key, ...sourceParams(view), ...formatParams(view), ...columnParams(view) };
  const query = useQuery<LatestRecord>(withQuery(`${recordsPath(topic)}/latest`, params));
  const scope = view.partition === '' ? '' : ` in partition ${view.partition}`;
  const found = query.data?.record;
  useEffect(() => setQueryParams({ record: found ? recordId(found) : null }), [found]);
  return (
    <QueryView query={query}>
      {({ record, isComplete, scannedRecords, errors, omitted }) => (
        <>
          <div class="records-status">
            <span class="grow" role="status">
              {record && (
                <strong>
                  {isComplete ? `Latest record for this key${scope}.` : `Latest record found${scope}.`}
                </strong>
              )}{' '}
              <span class="muted">{formatCount(scannedRecords, 'record')} scanned</span>
            </span>
            <IconButton icon="refresh" label="Refresh" onClick={query.refresh} />
            <Button small onClick={() => changeView({ latest: false })}>
              All records with this key
            </Button>
          </div>
          {!isComplete && (
            <Notice tone="warning">
              The lookup did not cover the entire topic, so {record ? 'a later record' : 'the key'} may exist.
              “All records with this key” runs a longer search.
            </Notice>
          )}
          <ReadNotices topic={topic} errors={errors} omitted={omitted} />
          {record?.value === null && (
            <Notice>This record is a tombstone, which marks the key as deleted.</Notice>
          )}
          {record ? (
            <RecordTable records={[record]} />
          ) : (
            <EmptyState
              icon="search"
              title={isComplete ? `No record${scope} has this key` : 'Not found so far'}
            >
              Enter the entire key as it is displayed. To match part of it, find by “Text in keys”.
            </EmptyState>
          )}
        </>
      )}
    </QueryView>
  );
}
