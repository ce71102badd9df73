/** Skips the record on screen. The preview is never refreshed unless the user asks for it. */
import './groups.css';
import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import type { GroupDetail, Skip, SkipPartition, SkipPreview } from '../../../src/gateway/api/groups/model.ts';
import { withQuery } from '../../shell/paths.ts';
import { Button } from '../../ui/button.tsx';
import { api, asApiError, isStalePreview } from '../../ui/data/api.ts';
import { useDebounced } from '../../ui/data/debounce.ts';
import { type Query, useMutation, useQuery } from '../../ui/data/query.ts';
import { Dialog } from '../../ui/dialog.tsx';
import { TextField } from '../../ui/form.tsx';
import { formatCount, formatInt } from '../../ui/format.ts';
import { Notice, QueryView } from '../../ui/states.tsx';
import { toast } from '../../ui/toast.tsx';
import { RecordDetail } from '../records/record-detail.tsx';
import { type GroupDialogProps, UnjoinedConsumersNotice } from './delete-dialogs.tsx';

/** How long each request waits for the group to become empty. */
const WAIT_MS = 5_000;
const MAX_NAMED_MEMBERS = 3;
const OFFSET = /^\s*\d*\s*$/;

export function SkipDialog({
  group,
  topic,
  partition,
  onChange,
  onClose,
}: GroupDialogProps & SkipPartition): VNode {
  const { groupId, state } = group;
  const [attempt, setAttempt] = useState(0);
  const [typed, setTyped] = useState('');
  const preview = useSkipPreview(groupId, { topic, partition }, typed.trim(), attempt);
  const [closed] = useState(() => new AbortController());
  useLayoutEffect(() => () => closed.abort(), [closed]);
  const apply = useMutation(async (skip: Skip) => {
    await skipWhenEmpty(groupId, skip, closed.signal).finally(onChange);
    toast(
      `Skipped record ${formatInt(skip.recordOffset)} of ${topic}-${partition}. The consumers can start again.`,
    );
    onClose();
  });
  const isStale = isStalePreview(apply.error);
  const previewAgain = (): void => {
    apply.reset();
    setAttempt(attempt + 1);
  };
  const footer = (
    <>
      {apply.error ? (
        <Notice
          tone="danger"
          action={
            isStale && (
              <Button small onClick={previewAgain}>
                Preview again
              </Button>
            )
          }
        >
          {apply.error.message}
        </Notice>
      ) : (
        <Guidance group={group} isWaiting={apply.isPending} />
      )}
      <Button onClick={onClose}>Cancel</Button>
      <Button
        variant="danger"
        busy={apply.isPending}
        disabled={preview.data === undefined || isStale}
        onClick={() => preview.data && apply.run(preview.data.skip)}
      >
        {state === 'Empty' ? 'Skip this record' : 'Skip when the group is empty'}
      </Button>
    </>
  );
  return (
    <Dialog title={`Skip a record in ${topic}-${partition}`} wide footer={footer} onClose={onClose}>
      <OffsetField value={typed} onChange={setTyped} disabled={apply.isPending} />
      {OFFSET.test(typed) && (
        <QueryView query={preview}>
          {(data) => <Preview {...data} isShare={group.type === 'share'} />}
        </QueryView>
      )}
    </Dialog>
  );
}

/** Has no data while the user is typing, so that the skip cannot apply to an earlier selection. */
function useSkipPreview(
  groupId: string,
  partition: SkipPartition,
  offset: string,
  attempt: number,
): Query<SkipPreview> {
  const isSettled = useDebounced(offset) === offset && OFFSET.test(offset);
  const selection = { ...partition, ...(offset !== '' && { offset }) };
  return useQuery<SkipPreview>(isSettled ? `${attempt} ${offset}` : null, {
    load: (signal) => api.post(withQuery('group/skip/preview', { groupId }), selection, signal),
  });
}

function OffsetField(props: {
  readonly value: string;
  readonly disabled: boolean;
  readonly onChange: (value: string) => void;
}): VNode {
  return (
    <TextField
      label="Offset in the consumer’s error"
      inputMode="numeric"
      placeholder="The group’s next record"
      hint="A consumer that commits in batches or automatically can fail on a later record than the next one."
      error={OFFSET.test(props.value) ? null : 'Enter a whole number.'}
      {...props}
    />
  );
}

async function skipWhenEmpty(groupId: string, skip: Skip, signal: AbortSignal): Promise<void> {
  for (;;) {
    try {
      await api.post(withQuery('group/skip', { groupId }), { skip, waitMs: WAIT_MS }, signal);
      return;
    } catch (error) {
      if (asApiError(error).code !== 'NON_EMPTY_GROUP') throw error;
    }
  }
}

function Preview({
  skip,
  nextOffset,
  redeliveredRecords,
  isShare,
}: SkipPreview & { readonly isShare: boolean }): VNode {
  const { topic, partition, committedOffset, recordOffset } = skip;
  const gap = BigInt(nextOffset) - BigInt(committedOffset ?? nextOffset);
  const earlier = BigInt(recordOffset) - BigInt(nextOffset);
  return (
    <>
      <p>
        The group skips <strong>record {formatInt(recordOffset)}</strong> and continues at offset{' '}
        {formatInt(BigInt(recordOffset) + 1n)}.
        {gap > 0n &&
          ` It also passes ${formatCount(gap, 'offset')} with only transaction markers, aborted records or compacted gaps.`}{' '}
        The record stays in the topic.
      </p>
      {earlier > 0n && (
        <Notice tone="warning">
          This also commits up to {formatCount(earlier, 'earlier record')}, from offset{' '}
          {formatInt(nextOffset)} on. Skip only if the consumer processes them before it fails.
        </Notice>
      )}
      {committedOffset === null && (
        <Notice tone="warning">
          The group has no offset here. A consumer that started at the end of the log will now read all the
          records after this one.
        </Notice>
      )}
      {isShare && (
        <Notice tone="warning">
          A share group’s stored offset can trail its consumers, so this record may already be complete. The
          skip resets the partition’s delivery counts and acknowledgements.
          {redeliveredRecords !== '0' &&
            ` ${redeliveredRecords === null ? 'Completed records' : `Up to ${formatCount(redeliveredRecords, 'completed record')}`} may be delivered again.`}
        </Notice>
      )}
      <section class="groups-skipped-record stack" aria-label="Record to skip">
        <RecordDetail topic={topic} partition={partition} offset={recordOffset} uncommitted />
      </section>
    </>
  );
}

function Guidance({
  group: { state, members, protocolType },
  isWaiting,
}: {
  readonly group: GroupDetail;
  readonly isWaiting: boolean;
}): VNode | null {
  if (protocolType === '') return <UnjoinedConsumersNotice />;
  if (state === 'Empty' && !isWaiting) return null;
  if (!isWaiting)
    return (
      <Notice>
        Offsets can change only while the group has no members. Confirm first, then stop all of its consumers.
        The skip is applied as soon as the last one has left.
      </Notice>
    );
  const names = members.slice(0, MAX_NAMED_MEMBERS).map(({ clientId, host }) => `${clientId} on ${host}`);
  return (
    <Notice tone="warning">
      <strong>Stop the consumers now, and keep this dialog open.</strong>{' '}
      {members.length > 0 &&
        `Waiting for ${formatCount(members.length, 'member')}: ${names.join(', ')}${members.length > names.length ? ' and others' : ''}. `}
      A crashed, static or Streams member stays until its session times out, by default after 45 seconds, so
      pause automatic restarts.
    </Notice>
  );
}
