import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { RecordHeader, TopicRecord } from '../../../src/gateway/api/records/model.ts';
import type { PayloadInput } from '../../../src/gateway/api/records/produce/model.ts';
import type { ResendHeader } from '../../../src/gateway/api/replay/model.ts';
import {
  draftOf,
  type HeaderDraft,
  type PayloadDraft,
  toHeaderValue,
  toPayloadInput,
} from '../records/editor/drafts.ts';
import { HeadersEditor } from '../records/editor/headers-editor.tsx';
import { PayloadEditor } from '../records/editor/payload-editor.tsx';
import { ReplayDialog } from './replay-dialog.tsx';

/** Larger records make the browser's form controls unusable. */
const MAX_EDITABLE_LENGTH = 1_000_000;
const MAX_EDITABLE_HEADERS = 100;

interface ResendDialogProps {
  readonly topic: string;
  /** In the logical view. */
  readonly record: TopicRecord;
  /** The parts that are given in base64 and edited as text. */
  readonly isText: Readonly<Record<'key' | 'value', boolean>>;
  readonly isDeadLetter: boolean;
  readonly onClose: (hasWritten: boolean) => void;
}

export function ResendDialog({ topic, record, isText, isDeadLetter, onClose }: ResendDialogProps): VNode {
  const { partition, offset } = record;
  const [original] = useState(() => ({
    key: draftOf(record.key, isText.key),
    value: draftOf(record.value, isText.value),
    headers: record.headers.map(headerDraftOf) as readonly HeaderDraft[],
  }));
  const [draft, setDraft] = useState(original);
  const source = useMemo(() => {
    const key = editOf(draft.key, original.key);
    const value = editOf(draft.value, original.value);
    const headers =
      draft.headers === original.headers
        ? undefined
        : draft.headers.map((header) => headerEditOf(header, original.headers));
    return { record: { topic, partition, offset, key, value, headers } };
  }, [draft]);
  const editor = (part: 'key' | 'value', name: 'Key' | 'Value'): VNode =>
    record[part]?.isTruncated || original[part].data.length > MAX_EDITABLE_LENGTH ? (
      <p class="muted">The {part} is too large to edit and is resent unchanged.</p>
    ) : (
      <PayloadEditor
        name={name}
        draft={draft[part]}
        onChange={(payload) => setDraft({ ...draft, [part]: payload })}
      />
    );
  return (
    <ReplayDialog
      title={`Resend partition ${partition}, offset ${offset}`}
      verb="Resend"
      source={source}
      defaultTopic={isDeadLetter ? null : topic}
      onClose={onClose}
    >
      {isDeadLetter && (
        <p class="muted">This dead letter returns to its source without the dead-letter headers.</p>
      )}
      {editor('key', 'Key')}
      {editor('value', 'Value')}
      {record.areHeadersTruncated || record.headers.length > MAX_EDITABLE_HEADERS ? (
        <p class="muted">There are too many headers to edit. They are resent unchanged.</p>
      ) : (
        <HeadersEditor headers={draft.headers} onChange={(headers) => setDraft({ ...draft, headers })} />
      )}
    </ReplayDialog>
  );
}

function headerDraftOf({ key, value }: RecordHeader, index: number): HeaderDraft {
  const { encoding, data } = draftOf(value);
  return { index, key, encoding: encoding as HeaderDraft['encoding'], data };
}

/** Returns undefined for an unedited part, which then keeps its bytes. */
function editOf(draft: PayloadDraft, original: PayloadDraft): PayloadInput | undefined {
  return JSON.stringify(draft) === JSON.stringify(original) ? undefined : toPayloadInput(draft);
}

function headerEditOf(header: HeaderDraft, originals: readonly HeaderDraft[]): ResendHeader {
  const { index, key, encoding, data } = header;
  const original = originals[index ?? -1];
  const isUnedited = encoding === original?.encoding && data === original.data;
  return { index, key, value: isUnedited ? undefined : toHeaderValue(header) };
}
