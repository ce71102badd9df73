import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { setQueryParams } from '../../shell/router.ts';
import { Button } from '../../ui/button.tsx';
import { Checkbox, Form, type Option, Select, TextField } from '../../ui/form.tsx';
import { formatTime } from '../../ui/format.ts';
import { changeView, type RecordView } from './view-state.ts';

const DEFAULT_LOOKBACK_MS = 3_600_000;

function labelled<T extends string>(labels: Readonly<Record<T, string>>): Option<T>[] {
  return (Object.keys(labels) as T[]).map((value) => ({ value, label: labels[value] }));
}

const STARTS = labelled({ end: 'Newest', beginning: 'Oldest', offset: 'Offset', timestamp: 'Time' });
const SCOPES = labelled({ all: 'Everywhere', key: 'In keys', value: 'In values', headers: 'In headers' });
const MATCHES = labelled({ 'case-insensitive': 'Ignore case', substring: 'Match case', regex: 'Regex' });
const FORMATS = labelled({
  auto: 'Auto',
  json: 'JSON',
  text: 'Text',
  hex: 'Hex',
  base64: 'Base64',
  schema: 'Schema',
});

export function partitionOptions(count: number, anyLabel: string): Option<string>[] {
  return [{ value: '', label: anyLabel }, ...Array.from({ length: count }, (_, index) => String(index))];
}

/** Text that is being edited, which is reset when the value in the URL changes. */
function useDraft(value: string): [string, (draft: string) => void] {
  const [draft, setDraft] = useState(value);
  useLayoutEffect(() => setDraft(value), [value]);
  return [draft, setDraft];
}

export function SearchBar({
  view,
  onRepeat,
}: {
  readonly view: RecordView;
  readonly onRepeat: () => void;
}): VNode {
  const [q, setQ] = useDraft(view.q);
  const edit = (text: string): void => {
    setQ(text);
    if (text === '' && view.q !== '') changeView({ q: '' });
  };
  return (
    <div class="toolbar">
      <Form class="toolbar records-search" onSubmit={() => (q === view.q ? onRepeat() : changeView({ q }))}>
        <TextField
          type="search"
          label="Search records"
          hideLabel
          placeholder="Search keys, values and headers"
          value={q}
          onChange={edit}
        />
        <Select
          label="Search in"
          hideLabel
          value={view.in}
          options={SCOPES}
          onChange={(scope) => changeView({ q, in: scope })}
        />
        <Select
          label="Matching"
          hideLabel
          value={view.match}
          options={MATCHES}
          onChange={(match) => changeView({ q, match })}
        />
        <Button type="submit" icon="search">
          Search
        </Button>
      </Form>
      <Button icon={view.live ? 'stop' : 'play'} onClick={() => changeView({ live: !view.live })}>
        {view.live ? 'Stop live tail' : 'Live tail'}
      </Button>
      <Button icon="download" onClick={() => setQueryParams({ dialog: 'export' })}>
        Export
      </Button>
      <Button icon="send" variant="primary" mutating onClick={() => setQueryParams({ dialog: 'produce' })}>
        Produce
      </Button>
    </div>
  );
}

export function SourceBar({
  view,
  partitionCount,
}: {
  readonly view: RecordView;
  readonly partitionCount: number;
}): VNode {
  // A search reads forward, so it cannot start at the newest record.
  const isSearch = view.q !== '' && !view.live;
  const from = view.live ? 'end' : isSearch && view.from === 'end' ? 'beginning' : view.from;
  const changeStart = (start: RecordView['from']): void => {
    const timestamp = start === 'timestamp' ? String(Date.now() - DEFAULT_LOOKBACK_MS) : '0';
    changeView({ from: start, timestamp, offset: '0' });
  };
  return (
    <div class="toolbar records-source">
      <Select
        label="Start"
        value={from}
        options={isSearch ? STARTS.slice(1) : STARTS}
        disabled={view.live}
        onChange={changeStart}
      />
      {from === 'offset' && <OffsetField offset={view.offset} />}
      {from === 'timestamp' && <TimeField timestamp={view.timestamp} />}
      <Select
        label="Partition"
        value={view.partition}
        options={partitionOptions(partitionCount, 'All')}
        onChange={(partition) => changeView({ partition })}
      />
      <Select
        label="Keys as"
        value={view.keyFormat}
        options={FORMATS}
        onChange={(keyFormat) => changeView({ keyFormat, cursor: view.cursor })}
      />
      <Select
        label="Values as"
        value={view.valueFormat}
        options={FORMATS}
        onChange={(valueFormat) => changeView({ valueFormat, cursor: view.cursor })}
      />
      <Checkbox
        label="Uncommitted"
        checked={view.uncommitted}
        onChange={(uncommitted) => changeView({ uncommitted })}
      />
    </div>
  );
}

function OffsetField({ offset }: { readonly offset: string }): VNode {
  const [draft, setDraft] = useDraft(offset);
  return (
    <Form class="row" onSubmit={() => changeView({ offset: draft })}>
      <TextField
        label="First offset"
        hideLabel
        inputMode="numeric"
        pattern="\d{1,19}"
        required
        value={draft}
        onChange={setDraft}
      />
      <Button type="submit" small>
        Go
      </Button>
    </Form>
  );
}

function TimeField({ timestamp }: { readonly timestamp: string }): VNode {
  const [draft, setDraft] = useDraft(formatTime(timestamp).replace(' ', 'T'));
  return (
    <Form
      class="row"
      onSubmit={() => changeView({ timestamp: String(Math.max(0, new Date(draft).getTime())) })}
    >
      <TextField
        label="Local start time"
        hideLabel
        type="datetime-local"
        step={1}
        required
        value={draft}
        onChange={setDraft}
      />
      <Button type="submit" small>
        Go
      </Button>
    </Form>
  );
}
