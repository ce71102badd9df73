import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { withQuery } from '../../shell/paths.ts';
import { api } from '../../ui/data/api.ts';
import { ConfirmDialog } from '../../ui/dialog.tsx';
import { Checkbox } from '../../ui/form.tsx';
import { toast } from '../../ui/toast.tsx';

const PERMANENT_WARNING =
  'This cannot be undone. Records written with a deleted schema can no longer be decoded, unless another ' +
  'subject has the same schema.';
const SOFT_WARNING =
  'A soft-deleted version is hidden from clients and ignored by compatibility checks. Its schema ID stays ' +
  'valid, so existing records can still be decoded.';

interface DeleteDialogProps {
  readonly subject: string;
  /** Null deletes the subject. */
  readonly version: number | null;
  readonly isSoftDeleted: boolean;
  readonly onDeleted: (isPermanent: boolean) => void;
  readonly onClose: () => void;
}

export function DeleteDialog({
  subject,
  version,
  isSoftDeleted,
  onDeleted,
  onClose,
}: DeleteDialogProps): VNode {
  const [permanent, setPermanent] = useState(isSoftDeleted);
  const name = version === null ? subject : `version ${version} of ${subject}`;
  const remove = async (): Promise<void> => {
    await api.delete(
      withQuery(version === null ? 'schemas/subject' : 'schemas/version', { subject, version, permanent }),
    );
    toast(`${permanent ? 'Permanently deleted' : 'Soft-deleted'} ${name}`);
    onDeleted(permanent);
  };
  return (
    <ConfirmDialog
      title={`Delete ${name}?`}
      confirmLabel={permanent ? 'Delete permanently' : 'Soft-delete'}
      typeToConfirm={permanent ? subject : undefined}
      onConfirm={remove}
      onClose={onClose}
    >
      <p>{permanent ? PERMANENT_WARNING : SOFT_WARNING}</p>
      <Checkbox
        label="Permanent deletion"
        checked={permanent}
        disabled={isSoftDeleted}
        onChange={setPermanent}
      />
    </ConfirmDialog>
  );
}
