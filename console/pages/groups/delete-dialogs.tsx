import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { GroupDetail, OffsetResults } from '../../../src/gateway/api/groups/model.ts';
import { withQuery } from '../../shell/paths.ts';
import { navigate } from '../../shell/router.ts';
import { api } from '../../ui/data/api.ts';
import { onTopic } from '../../ui/data/permissions.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { Select, TextField } from '../../ui/form.tsx';
import { formatCount } from '../../ui/format.ts';
import { Notice } from '../../ui/states.tsx';
import { toast } from '../../ui/toast.tsx';
import { checkResults } from '../topics/problems.tsx';
import { parseIds } from '../topics/values.ts';
import { groupName } from './group-labels.tsx';

export interface GroupDialogProps {
  readonly group: GroupDetail;
  /** Called after a change, even if it succeeded for only some partitions. */
  readonly onChange: () => void;
  readonly onClose: () => void;
}

export function DeleteGroupDialog({ group, onClose }: Omit<GroupDialogProps, 'onChange'>): VNode {
  const { groupId, state } = group;
  const remove = async (): Promise<void> => {
    await api.delete(withQuery('group', { groupId }));
    toast(`Deleted group ${groupName(groupId)}`);
    navigate('groups');
  };
  return (
    <FormDialog
      title="Delete group"
      submitLabel="Delete group"
      danger
      canSubmit={state === 'Empty'}
      onSubmit={remove}
      onClose={onClose}
    >
      <div class="prose">
        <p>
          This permanently deletes <strong>{groupName(groupId)}</strong> and its offsets. Consumers that use
          this group ID again will start where their offset reset policy says.
        </p>
      </div>
      {state !== 'Empty' && <ActiveGroupNotice group={group} action="delete it" />}
    </FormDialog>
  );
}

export function DeleteOffsetsDialog({ group, onChange, onClose }: GroupDialogProps): VNode {
  const [topic, setTopic] = useState(group.topics[0] ?? '');
  const [text, setText] = useState('');
  const partitions = parseIds(text);
  const remove = async (): Promise<void> => {
    const topics = [{ topic, ...(partitions?.length && { partitions }) }];
    const path = withQuery('group/offsets/delete', { groupId: group.groupId });
    const { results } = await api.post<OffsetResults>(path, { topics });
    onChange();
    checkResults(results);
    toast(`Deleted the offsets of ${formatCount(results.length, 'partition')}`);
  };
  const isShare = group.type === 'share';
  const isBlocked = isShare && group.state !== 'Empty';
  return (
    <FormDialog
      title="Delete offsets"
      submitLabel="Delete offsets"
      danger
      requires={onTopic('READ', topic)}
      canSubmit={partitions !== null && !isBlocked}
      onSubmit={remove}
      onClose={onClose}
    >
      <p>
        The group loses its position in these partitions, and its consumers will start where their offset
        reset policy says.
      </p>
      <div class="field-row">
        <Select label="Topic" value={topic} options={group.topics} onChange={setTopic} />
        {!isShare && <PartitionsField value={text} onChange={setText} />}
      </div>
      {isBlocked && <ActiveGroupNotice group={group} action="delete its offsets" />}
      {!isShare && group.state !== 'Empty' && (
        <Notice tone="warning">
          The group is active, so only the offsets of topics that it no longer subscribes to can be deleted.
        </Notice>
      )}
    </FormDialog>
  );
}

export function PartitionsField(props: {
  readonly value: string;
  readonly onChange: (value: string) => void;
}): VNode {
  const error = parseIds(props.value) === null ? 'Enter distinct partitions, such as 0, 2.' : null;
  return <TextField label="Partitions" placeholder="All, or a list such as 0, 2" error={error} {...props} />;
}

export function ActiveGroupNotice({
  group,
  action,
}: {
  readonly group: GroupDetail;
  readonly action: string;
}): VNode {
  return (
    <Notice tone="warning">
      The group is {group.state} with {formatCount(group.members.length, 'member')}. Stop them before you{' '}
      {action}.
    </Notice>
  );
}

/** The coordinator cannot tell whether such consumers are running. */
export function UnjoinedConsumersNotice(): VNode {
  return (
    <Notice tone="warning">
      No consumer has joined this group. Stop any that assign their own partitions first, or they will
      overwrite the new offsets.
    </Notice>
  );
}
