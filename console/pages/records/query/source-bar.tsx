/** Chooses the part of the topic to read, and how to display it. */
import type { ComponentChildren, VNode } from 'preact';
import { setQueryParams } from '../../../shell/router.ts';
import { Button } from '../../../ui/button.tsx';
import { Checkbox, Form, Select, TextField } from '../../../ui/form.tsx';
import { fromTimeText, TimeField, toTimeText } from '../../../ui/time-field.tsx';
import { changedDecoding, changeView, type RecordView } from '../view-state.ts';
import { labelled, partitionOptions, useDraft } from './controls.ts';
import { presetBounds, type TimeBounds, type TimeRange, timeZoneName } from './time-range.ts';

const STARTS = labelled({ end: 'Newest', beginning: 'Oldest', offset: 'Offset', timestamp: 'Time' });
const RANGES = labelled<TimeRange>({
  any: 'Any time',
  '15m': 'Last 15 minutes',
  '1h': 'Last hour',
  '24h': 'Last 24 hours',
  today: 'Today',
  yesterday: 'Yesterday',
  '7d': 'Last 7 days',
  custom: 'Custom range',
});

interface SourceBarProps {
  readonly view: RecordView;
  readonly partitionCount: number;
  /** More buttons for the end of the bar. */
  readonly children: ComponentChildren;
}

export function SourceBar({ view, partitionCount, children }: SourceBarProps): VNode {
  const startsAtEnd = view.live || view.latest;
  const from = startsAtEnd ? 'end' : view.from;
  const range = startsAtEnd ? 'any' : view.range;
  const hourAgo = (): string => presetBounds('1h', new Date()).since;
  const changeStart = (start: RecordView['from']): void =>
    changeView({ from: start, timestamp: start === 'timestamp' ? hourAgo() : '0', offset: '0' });
  const changeRange = (next: TimeRange): void => {
    if (next === 'custom') changeView({ range: next, since: view.since || hourAgo(), until: view.until });
    else changeView({ range: next, since: '', until: '' });
  };
  return (
    <div class="toolbar records-source">
      <div class="row">
        <Select
          label="Time range"
          value={range}
          options={RANGES}
          disabled={startsAtEnd}
          onChange={changeRange}
        />
        {range === 'custom' && <CustomRange since={view.since} until={view.until} />}
        <span class="muted" title="The time zone of ranges and record timestamps">
          {timeZoneName()}
        </span>
      </div>
      <Select label="Start" value={from} options={STARTS} disabled={startsAtEnd} onChange={changeStart} />
      {from === 'offset' && <OffsetField offset={view.offset} />}
      {from === 'timestamp' && <StartTimeField timestamp={view.timestamp} />}
      <Select
        label="Partition"
        value={view.partition}
        options={partitionOptions(partitionCount, 'All')}
        onChange={(partition) => changeView({ partition })}
      />
      <Checkbox
        label="Uncommitted"
        checked={view.uncommitted}
        onChange={(uncommitted) => changeView({ uncommitted })}
      />
      <div class="row records-display">
        <Button small onClick={() => setQueryParams({ dialog: 'columns' })}>
          Columns{view.column.length > 0 && ` (${view.column.length})`}
        </Button>
        <Button small onClick={() => setQueryParams({ dialog: 'decoding' })}>
          Decoding{Object.keys(changedDecoding(view)).length > 0 && ' (custom)'}
        </Button>
        {children}
      </div>
    </div>
  );
}

function CustomRange(bounds: TimeBounds): VNode {
  const [sinceText, setSince] = useDraft(toTimeText(bounds.since));
  const [untilText, setUntil] = useDraft(toTimeText(bounds.until));
  const [since, until] = [fromTimeText(sinceText), fromTimeText(untilText)];
  const isReversed = Boolean(until) && Number(until) <= Number(since);
  const isValid = since !== null && until !== null && !isReversed;
  return (
    <Form class="row" onSubmit={() => isValid && changeView({ since, until })}>
      <TimeField label="From" value={sinceText} onChange={setSince} />
      <TimeField
        label="Until"
        value={untilText}
        error={isReversed ? 'Must be after the start.' : null}
        onChange={setUntil}
      />
      <Button type="submit" small disabled={!isValid}>
        Set range
      </Button>
    </Form>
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

function StartTimeField({ timestamp }: { readonly timestamp: string }): VNode {
  const [draft, setDraft] = useDraft(toTimeText(timestamp));
  const next = fromTimeText(draft);
  return (
    <Form class="row" onSubmit={() => next && changeView({ timestamp: next })}>
      <TimeField label="Start time" hideLabel required value={draft} onChange={setDraft} />
      <Button type="submit" small>
        Go
      </Button>
    </Form>
  );
}
