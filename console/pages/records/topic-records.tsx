/** The records tab of a topic: a page, a search or a live tail, next to the selected record. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { PageProps } from '../../shell/page-definition.ts';
import { useQueryParam } from '../../shell/router.ts';
import { useReadOnly } from '../../shell/session.ts';
import { useQuery } from '../../ui/data/query.ts';
import { Page } from '../../ui/page.tsx';
import { Browse } from './browse.tsx';
import { ExportDialog } from './export-dialog.tsx';
import { ProduceDialog } from './produce-dialog.tsx';
import { closePanel, RecordPanel } from './record-detail.tsx';
import { selectRecord } from './record-table.tsx';
import { Search } from './search.tsx';
import { Tail } from './tail.tsx';
import { SearchBar, SourceBar } from './toolbar.tsx';
import { useRecordView } from './view-state.ts';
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
  const view = useRecordView();
  const isReadOnly = useReadOnly();
  const [dialog, setDialog] = useQueryParam('dialog');
  const [, partition, offset] = /^(\d+)-(\d+)$/.exec(useQueryParam('record')[0]) ?? [];
  const [generation, setGeneration] = useState(0);
  const description = useQuery<{ partitions: unknown[] }>(`topics/${encodeURIComponent(topic)}`);
  const partitionCount = description.data?.partitions.length ?? 0;
  const reload = (): void => setGeneration(generation + 1);
  const onProduced = (id: string): void => {
    selectRecord(id);
    if (!view.live && view.q === '') reload();
  };
  const onKeyDown = ({ key, target }: KeyboardEvent): void => {
    if (key === 'Escape' && !(target instanceof HTMLInputElement && target.type === 'search')) closePanel();
  };
  const streamKey = JSON.stringify([view, generation]);
  return (
    <>
      <SearchBar view={view} onRepeat={reload} />
      <div class="records-layout" onKeyDown={onKeyDown}>
        <div class="card records-list">
          <SourceBar view={view} partitionCount={partitionCount} />
          {view.live && <Tail key={streamKey} topic={topic} view={view} />}
          {!view.live && view.q !== '' && <Search key={streamKey} topic={topic} view={view} />}
          {!view.live && view.q === '' && <Browse key={generation} topic={topic} view={view} />}
        </div>
        {partition && offset && <RecordPanel topic={topic} partition={partition} offset={offset} />}
      </div>
      {dialog === 'export' && <ExportDialog topic={topic} view={view} onClose={() => setDialog('')} />}
      {dialog === 'produce' && !isReadOnly && (
        <ProduceDialog
          topic={topic}
          partitionCount={partitionCount}
          onProduced={onProduced}
          onClose={() => setDialog('')}
        />
      )}
    </>
  );
}
