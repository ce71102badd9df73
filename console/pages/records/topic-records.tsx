/** The records tab of a topic: a page, a search, a key lookup or a live tail, next to the selected record. */
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { TopicDetail } from '../../../src/gateway/api/topics/model.ts';
import type { PageProps } from '../../shell/page-definition.ts';
import { useQueryParam } from '../../shell/router.ts';
import { useReadOnly } from '../../shell/session.ts';
import { useQuery } from '../../ui/data/query.ts';
import { Page } from '../../ui/page.tsx';
import { DeadLetterNotice, ReplayButtons, ReplayDialogs } from '../replay/buttons.tsx';
import { Browse } from './browse.tsx';
import { ExportDialog } from './export-dialog.tsx';
import { ProduceDialog } from './produce-dialog.tsx';
import { closePanel, RecordPanel } from './record-detail.tsx';
import { selectRecord } from './record-table.tsx';
import { Search } from './search.tsx';
import { Tail } from './tail.tsx';
import { Button } from '../../ui/button.tsx';
import { onTopic } from '../../ui/data/permissions.ts';
import { Latest } from './latest.tsx';
import { ColumnsDialog } from './query/columns-dialog.tsx';
import { DecodingDialog } from './query/decoding-dialog.tsx';
import { SearchBar } from './query/search-bar.tsx';
import { SourceBar } from './query/source-bar.tsx';
import { presetBounds } from './query/time-range.ts';
import { useSample } from './query/use-sample.ts';
import { changeView, modeOf, type RecordView, useRecordView } from './view-state.ts';
import './records.css';

/** The records alone, which leaves more room for them than the topic's tab does. */
export function RecordsPage({ params: { topic = '' } }: PageProps): VNode {
  const breadcrumbs = [
    { label: 'Topics', href: 'topics' },
    { label: topic, href: `topics/${encodeURIComponent(topic)}` },
  ];
  return (
    <Page title="Records" breadcrumbs={breadcrumbs}>
      <TopicRecords topic={topic} />
    </Page>
  );
}

export function TopicRecords({ topic }: { readonly topic: string }): VNode {
  const [generation, setGeneration] = useState(0);
  const view = useResolvedView(generation);
  const mode = modeOf(view);
  const sample = useSample(topic, view);
  const isReadOnly = useReadOnly();
  const [dialog, setDialog] = useQueryParam('dialog');
  const [, partition, offset] = /^(\d+)-(\d+)$/.exec(useQueryParam('record')[0]) ?? [];
  const description = useQuery<TopicDetail>(`topics/${encodeURIComponent(topic)}`);
  const partitionCount = description.data?.partitions.length ?? 0;
  const isMirror = description.data?.mirror !== undefined;
  const reload = (): void => setGeneration(generation + 1);
  const onWritten = (): void => {
    sample.refresh();
    // A search may be a list that the user is working through, and a tail receives the record anyway.
    if (mode === 'browse' || mode === 'latest') reload();
  };
  const onReplayed = (): void => {
    sample.refresh();
    if (mode !== 'tail') reload();
  };
  const onProduced = (id: string): void => {
    selectRecord(id);
    onWritten();
  };
  const onKeyDown = ({ key, target }: KeyboardEvent): void => {
    if (key === 'Escape' && !(target instanceof HTMLInputElement && target.type === 'search')) closePanel();
  };
  const closeDialog = (): void => setDialog('');
  const streamKey = JSON.stringify([view, generation]);
  return (
    <>
      <DeadLetterNotice topic={topic} view={view} records={sample.records} />
      <SearchBar view={view} sample={sample} onRepeat={reload}>
        <MainActions isMirror={isMirror} topic={topic} view={view} />
      </SearchBar>
      <SourceBar view={view} partitionCount={partitionCount}>
        <Button onClick={() => setDialog('export')}>Export</Button>
        <ReplayButtons topic={topic} isMirror={isMirror} />
      </SourceBar>
      <div class="records-layout" onKeyDown={onKeyDown}>
        <div class="card records-list">
          {mode === 'latest' && <Latest key={streamKey} topic={topic} view={view} />}
          {mode === 'tail' && <Tail key={streamKey} topic={topic} view={view} />}
          {mode === 'search' && <Search key={streamKey} topic={topic} view={view} />}
          {mode === 'browse' && <Browse key={generation} topic={topic} view={view} />}
        </div>
        {partition && offset && (
          <RecordPanel topic={topic} partition={partition} offset={offset} onWritten={onWritten} />
        )}
      </div>
      <ReplayDialogs topic={topic} view={view} onWritten={onReplayed} />
      {dialog === 'columns' && <ColumnsDialog view={view} sample={sample} onClose={closeDialog} />}
      {dialog === 'decoding' && <DecodingDialog topic={topic} view={view} onClose={closeDialog} />}
      {dialog === 'export' && <ExportDialog topic={topic} view={view} onClose={closeDialog} />}
      {dialog === 'produce' && !isReadOnly && (
        <ProduceDialog
          topic={topic}
          partitionCount={partitionCount}
          onProduced={onProduced}
          onClose={closeDialog}
        />
      )}
    </>
  );
}

interface MainActionsProps {
  readonly topic: string;
  readonly view: RecordView;
  readonly isMirror: boolean;
}

function MainActions({ topic, view, isMirror }: MainActionsProps): VNode {
  const [, setDialog] = useQueryParam('dialog');
  return (
    <>
      <Button
        icon={view.live ? 'stop' : 'play'}
        onClick={() => changeView({ live: !view.live, latest: false, range: 'any', from: 'end' })}
      >
        {view.live ? 'Stop live tail' : 'Live tail'}
      </Button>
      <Button
        icon="send"
        variant="primary"
        mutating
        disabled={isMirror}
        requires={onTopic('WRITE', topic)}
        onClick={() => setDialog('produce')}
      >
        Produce
      </Button>
    </>
  );
}

/** Resolves a relative time range once per search, so that its export uses the same bounds. */
function useResolvedView(generation: number): RecordView {
  const view = useRecordView();
  return useMemo(
    () => (view.range === 'custom' ? view : { ...view, ...presetBounds(view.range, new Date()) }),
    [JSON.stringify(view), generation],
  );
}
