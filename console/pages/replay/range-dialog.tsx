import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Properties } from '../../ui/card.tsx';
import { formatTime } from '../../ui/format.ts';
import { lookbackMsOf } from '../records/query/time-range.ts';
import { type RecordView, selectionParams } from '../records/view-state.ts';
import { ReplayDialog } from './replay-dialog.tsx';

export interface RangeProps {
  readonly topic: string;
  readonly view: RecordView;
}

interface RangeDialogProps extends RangeProps {
  readonly kind: 'range' | 'deadLetters';
  readonly onClose: (hasWritten: boolean) => void;
}

/** Copies the records that the view selects, or replays them as dead letters. */
export function RangeDialog({ kind, topic, view, onClose }: RangeDialogProps): VNode {
  const [source] = useState({
    [kind]: { ...selectionParams(view), isolation: undefined, topic, sinceAgeMs: lookbackMsOf(view.range) },
  });
  const isCopy = kind === 'range';
  const conditions = conditionsOf(view);
  return (
    <ReplayDialog
      title={isCopy ? `Copy records from ${topic}` : `Replay dead letters from ${topic}`}
      verb={isCopy ? 'Copy' : 'Replay'}
      source={source}
      defaultTopic={isCopy ? '' : null}
      onClose={onClose}
    >
      <p class="muted">
        {isCopy
          ? 'Copies committed records with their original bytes.'
          : 'Writes each record to its source without the dead-letter headers. Every group that reads the ' +
            'source gets it again, and the dead letter stays in this topic.'}
        {conditions.length === 0 && ' To select only some records, filter the list first.'}
      </p>
      {conditions.length > 0 && <Properties items={conditions} />}
    </ReplayDialog>
  );
}

function conditionsOf(view: RecordView): (readonly [string, string])[] {
  return Object.entries({
    Partition: view.partition,
    'First offset': view.from === 'offset' ? view.offset : '',
    'Start time': view.from === 'timestamp' ? formatTime(view.timestamp) : '',
    Since: view.since && formatTime(view.since),
    Until: view.until && formatTime(view.until),
    Key: view.key && `${view.key} (every record with this key)`,
    Text: view.q,
    Filter: view.filter,
  }).filter(([, value]) => value !== '');
}
