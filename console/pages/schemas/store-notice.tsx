import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { RegistryStatus } from '../../../src/gateway/api/schemas/model.ts';
import { mirrorLink } from '../../shell/links.ts';
import { Button } from '../../ui/button.tsx';
import { api } from '../../ui/data/api.ts';
import { REGISTRY_ADMIN } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { Notice } from '../../ui/states.tsx';
import { toast } from '../../ui/toast.tsx';

/** Explains why the registry has made itself read-only, and offers to restore its topic. */
export function StoreNotice({ onRestored }: { readonly onRestored: () => void }): VNode | null {
  const { data, refresh } = useQuery<RegistryStatus>('schemas/status');
  const [isRestoring, setRestoring] = useState(false);
  if (!data?.readOnlyReason) return null;
  if (data.mirror !== undefined)
    return <Notice action={<a href={mirrorLink(data.mirror)}>Open mirror</a>}>{data.readOnlyReason}</Notice>;
  if (data.isRestorable === false) return <Notice tone="danger">{data.readOnlyReason}</Notice>;
  const restore = async (): Promise<void> => {
    await api.post('schemas/restore');
    toast('Restored the schemas');
    refresh();
    onRestored();
  };
  const action = (
    <Button small mutating requires={REGISTRY_ADMIN} onClick={() => setRestoring(true)}>
      Restore
    </Button>
  );
  return (
    <>
      <Notice tone="danger" action={action}>
        {data.readOnlyReason}
      </Notice>
      {isRestoring && (
        <FormDialog
          title="Restore schemas"
          submitLabel="Restore schemas"
          onSubmit={restore}
          onClose={() => setRestoring(false)}
        >
          <p>The registry writes the schemas in its memory back to its topic, with the same IDs.</p>
        </FormDialog>
      )}
    </>
  );
}
