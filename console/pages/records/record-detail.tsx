/** One complete record, next to the list or on its own page. */
import type { VNode } from 'preact';
import type { RecordHeader, TopicRecord } from '../../../src/gateway/api/records/model.ts';
import type { PageProps } from '../../shell/page-definition.ts';
import { withQuery } from '../../shell/paths.ts';
import { setQueryParams, useQueryParam } from '../../shell/router.ts';
import { CopyButton, IconButton, IconLink, LinkButton } from '../../ui/button.tsx';
import { Card, Properties } from '../../ui/card.tsx';
import { useQuery } from '../../ui/data/query.ts';
import { formatTime } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { Notice, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { readableValue } from './binary-headers.ts';
import { type RecordAddress, recordInContextPath, recordPath } from './links.ts';
import { ResendButton } from '../replay/buttons.tsx';
import { PayloadPreview } from './payload-preview.tsx';
import { AbsentPayload, PayloadView } from './payload-view.tsx';
import { selectRecord } from './record-table.tsx';
import { VisibleText } from './text/tokens.tsx';
import { changedDecoding, formatParams, recordLinkParams, useRecordView } from './view-state.ts';
import './records.css';

const MAX_HEADER_NAME_CHARS = 200;
/** Dead-letter headers differ only at the end of their names, so the column grows with them. */
const NAME_COLUMN_PX = { perChar: 7.3, padding: 30, min: 100, max: 250 };

export function RecordPanel({
  onWritten,
  ...address
}: RecordAddress & { readonly onWritten: () => void }): VNode {
  const link = withQuery(recordPath(address), recordLinkParams(useRecordView()));
  const actions = (
    <>
      <ResendButton small {...address} onWritten={onWritten} />
      <IconLink icon="external" label="Full page" href={link} />
      <CopyButton label="Copy link" text={new URL(link, document.baseURI).href} />
      <IconButton icon="close" label="Close record" onClick={closePanel} />
    </>
  );
  return (
    <div class="records-panel">
      <Card title={`Partition ${address.partition}, offset ${address.offset}`} actions={actions}>
        <RecordDetail key={link} {...address} />
      </Card>
    </div>
  );
}

export function closePanel(): void {
  document.querySelector<HTMLElement>('.records-list .table-row[aria-current]')?.focus();
  selectRecord(null);
}

export function RecordPage({ params: { topic = '', partition = '', offset = '' } }: PageProps): VNode {
  const topicPath = `topics/${encodeURIComponent(topic)}`;
  const view = useRecordView();
  const inContext = recordInContextPath(
    { topic, partition, offset },
    view.uncommitted,
    changedDecoding(view),
  );
  return (
    <Page
      title={`Partition ${partition}, offset ${offset}`}
      breadcrumbs={[
        { label: 'Topics', href: 'topics' },
        { label: topic, href: topicPath },
      ]}
      actions={
        <>
          <ResendButton topic={topic} partition={partition} offset={offset} />
          <LinkButton href={inContext}>Browse from here</LinkButton>
        </>
      }
    >
      <Card>
        <RecordDetail topic={topic} partition={partition} offset={offset} />
      </Card>
    </Page>
  );
}

export function RecordDetail(address: RecordAddress & { readonly uncommitted?: boolean }): VNode {
  const view = useRecordView();
  const isolation = view.uncommitted || address.uncommitted ? 'read_uncommitted' : null;
  const query = useQuery<TopicRecord>(withQuery(recordPath(address), { isolation, ...formatParams(view) }));
  const part = (record: TopicRecord, name: 'key' | 'value', title: string): VNode => {
    const payload = record[name];
    if (payload === null)
      return <AbsentPayload title={title} label={name === 'key' ? 'null' : 'null (tombstone)'} />;
    if (payload.sizeBytes === 0) return <AbsentPayload title={title} label="empty (0 bytes)" />;
    const rawPath = withQuery(`${recordPath(address)}/raw`, { part: name, isolation });
    return <PayloadView title={title} param={`${name}View`} payload={payload} rawPath={rawPath} />;
  };
  return (
    <QueryView query={query}>
      {(record) => (
        <>
          {part(record, 'key', 'Key')}
          {part(record, 'value', 'Value')}
          <Headers record={record} />
          <Properties
            items={[
              [
                record.timestampType,
                `${formatTime(record.timestamp, { milliseconds: true })} (${record.timestamp})`,
              ],
              ['Compression', record.compression],
              [
                'Producer ID',
                `${record.producerId ?? 'none'}${record.isTransactional ? ' (transactional)' : ''}`,
              ],
            ]}
          />
        </>
      )}
    </QueryView>
  );
}

function headerColumns(
  headers: readonly RecordHeader[],
): Column<RecordHeader & { readonly index: number }>[] {
  const { perChar, padding, min, max } = NAME_COLUMN_PX;
  const widthPx = headers.reduce((widest, { key }) => Math.max(widest, key.length * perChar + padding), min);
  const nameCell = ({ key }: RecordHeader): VNode => {
    const name = key.slice(0, MAX_HEADER_NAME_CHARS);
    return (
      <span title={name}>
        <VisibleText text={name} />
      </span>
    );
  };
  return [
    { id: 'name', header: 'Name', width: `${Math.min(widthPx, max)}px`, mono: true, cell: nameCell },
    {
      id: 'value',
      header: 'Value',
      mono: true,
      cell: (header) => <PayloadPreview payload={readableValue(header)} />,
    },
  ];
}

function Headers({ record }: { readonly record: TopicRecord }): VNode {
  const [selected] = useQueryParam('header');
  if (record.headers.length === 0) return <AbsentPayload title="Headers" label="none" />;
  const value = selected === '' ? null : record.headers[Number(selected)]?.value;
  return (
    <div class="records-section records-headers">
      <h3>Headers</h3>
      {record.areHeadersTruncated && (
        <Notice>Some headers are omitted. Export the record to get all of them.</Notice>
      )}
      <Table
        label="Headers"
        fixed
        rows={record.headers.map((header, index) => ({ ...header, index }))}
        columns={headerColumns(record.headers)}
        rowKey={({ index }) => index}
        isSelected={({ index }) => String(index) === selected}
        onActivate={({ index }) =>
          setQueryParams({ header: String(index) === selected ? null : String(index) })
        }
      />
      {value && <PayloadView key={selected} title="Header value" param="headerView" payload={value} />}
    </div>
  );
}
