/** The controls that open the replay dialogs from the records tab. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { TopicRecord } from '../../../src/gateway/api/records/model.ts';
import type { DeadLetterPrefix } from '../../../src/topic-data/dead-letter-conventions.ts';
import { withQuery } from '../../shell/paths.ts';
import { useQueryParam } from '../../shell/router.ts';
import { useReadOnly } from '../../shell/session.ts';
import { Button } from '../../ui/button.tsx';
import { onTopic } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { Dialog } from '../../ui/dialog.tsx';
import { ErrorState, Notice } from '../../ui/states.tsx';
import { type RecordAddress, recordPath } from '../records/links.ts';
import { formatParams, useRecordView } from '../records/view-state.ts';
import { ImportDialog } from './import-dialog.tsx';
import { RangeDialog, type RangeProps } from './range-dialog.tsx';
import { ResendDialog } from './resend-dialog.tsx';

const DEAD_LETTER_WRITERS: Readonly<Record<DeadLetterPrefix, string>> = {
  '__dlq.errors.': 'a share group',
  '__connect.errors.': 'Kafka Connect',
  '__streams.errors.': 'Kafka Streams',
  'kafka_dlt-original-': 'Spring Kafka',
  'kafka_original-': 'Spring Kafka',
};

export function ReplayButtons({
  topic,
  isMirror,
}: {
  readonly topic: string;
  readonly isMirror: boolean;
}): VNode {
  const [, setDialog] = useQueryParam('dialog');
  return (
    <>
      <Button
        mutating
        disabled={isMirror}
        requires={onTopic('WRITE', topic)}
        onClick={() => setDialog('import')}
      >
        Import
      </Button>
      <Button mutating requires={onTopic('READ', topic)} onClick={() => setDialog('copy')}>
        Copy to…
      </Button>
    </>
  );
}

/** The dialogs of `ReplayButtons`. Inside the toolbar, they would inherit its styles. */
export function ReplayDialogs({
  onWritten,
  ...range
}: RangeProps & { readonly onWritten: () => void }): VNode | null {
  const [dialog, setDialog] = useQueryParam('dialog');
  const isReadOnly = useReadOnly();
  const close = (hasWritten: boolean): void => {
    setDialog('');
    if (hasWritten) onWritten();
  };
  if (isReadOnly) return null;
  if (dialog === 'import') return <ImportDialog topic={range.topic} onClose={close} />;
  return dialog === 'copy' ? <RangeDialog kind="range" {...range} onClose={close} /> : null;
}

/** Appears if one of the records has dead-letter headers. */
export function DeadLetterNotice({
  records,
  ...range
}: RangeProps & { readonly records: readonly TopicRecord[] }): VNode {
  const [isOpen, setOpen] = useState(false);
  const isReadOnly = useReadOnly();
  const writer = deadLetterWriterOf(records);
  const button = (
    <Button small icon="refresh" onClick={() => setOpen(true)}>
      Replay dead letters
    </Button>
  );
  return (
    <>
      {writer && !isReadOnly && (
        <Notice action={button}>This topic contains dead letters from {writer}.</Notice>
      )}
      {isOpen && <RangeDialog kind="deadLetters" {...range} onClose={() => setOpen(false)} />}
    </>
  );
}

function deadLetterWriterOf(records: readonly TopicRecord[]): string | undefined {
  const names = new Set(records.flatMap(({ headers }) => headers.map(({ key }) => key)));
  return Object.entries(DEAD_LETTER_WRITERS).find(([prefix]) => names.has(`${prefix}topic`))?.[1];
}

export function ResendButton({
  small = false,
  onWritten,
  ...address
}: RecordAddress & { readonly small?: boolean; readonly onWritten?: (() => void) | undefined }): VNode {
  const [isOpen, setOpen] = useState(false);
  const view = useRecordView();
  const isText = { key: view.keyFormat === 'text', value: view.valueFormat === 'text' };
  // The text format would replace invalid UTF-8.
  const path = withQuery(recordPath(address), {
    ...formatParams(view),
    keyFormat: isText.key ? 'base64' : view.keyFormat,
    valueFormat: isText.value ? 'base64' : view.valueFormat,
    logicalTypes: true,
  });
  const { data, error, isLoading } = useQuery<TopicRecord>(isOpen ? path : null);
  const close = (hasWritten: boolean): void => {
    setOpen(false);
    if (hasWritten) onWritten?.();
  };
  return (
    // Escape in the dialog must not close the record's panel too.
    <div onKeyDown={(event) => isOpen && event.stopPropagation()}>
      <Button
        mutating
        small={small}
        variant={small ? 'ghost' : 'default'}
        icon="send"
        busy={isLoading}
        onClick={() => setOpen(true)}
      >
        Resend
      </Button>
      {data && (
        <ResendDialog
          topic={address.topic}
          record={data}
          isText={isText}
          isDeadLetter={deadLetterWriterOf([data]) !== undefined}
          onClose={close}
        />
      )}
      {error && !data && (
        <Dialog title="Resend" onClose={() => close(false)}>
          <ErrorState error={error} />
        </Dialog>
      )}
    </div>
  );
}
