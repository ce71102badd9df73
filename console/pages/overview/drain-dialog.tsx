import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { DrainPreview, UnmetGoal } from '../../../src/gateway/api/balancer/model.ts';
import { api } from '../../ui/data/api.ts';
import { useQuery } from '../../ui/data/query.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { Checkbox } from '../../ui/form.tsx';
import { formatBytes, formatCount } from '../../ui/format.ts';
import { Notice, QueryView } from '../../ui/states.tsx';
import { toast } from '../../ui/toast.tsx';

export interface DrainAction {
  readonly kind: 'start' | 'stop';
  readonly nodeId: number;
  /** The brokers on the same machine, including this one. */
  readonly workers: readonly number[];
}

interface DrainDialogProps extends DrainAction {
  readonly onChange: () => void;
  readonly onClose: () => void;
}

export function DrainDialog({ kind, nodeId, workers, onChange, onClose }: DrainDialogProps): VNode {
  const isStart = kind === 'start';
  const [isWholeMachine, setWholeMachine] = useState(true);
  const brokers = isWholeMachine ? workers : [nodeId];
  const name = `${brokers.length === 1 ? 'broker' : 'brokers'} ${brokers.join(', ')}`;
  const preview = useQuery<DrainPreview>(isStart ? `drain ${name}` : null, {
    load: (signal) => api.post('cluster/drain/preview', { brokers }, signal),
  });
  const submit = async (): Promise<void> => {
    await api.post(isStart ? 'cluster/drain' : 'cluster/drain/stop', { brokers, previewed: preview.data });
    onChange();
    toast(`${isStart ? 'Started' : 'Stopped'} draining ${name}`);
  };
  return (
    <FormDialog
      title={`${isStart ? 'Drain' : 'Stop draining'} ${name}`}
      submitLabel={isStart ? 'Start drain' : 'Stop drain'}
      canSubmit={!isStart || preview.data !== undefined}
      danger={(preview.data?.unmet.length ?? 0) > 0}
      onSubmit={submit}
      onStale={preview.refresh}
      onClose={onClose}
    >
      {workers.length > 1 && (
        <Checkbox label="All workers of this machine" checked={isWholeMachine} onChange={setWholeMachine} />
      )}
      {isStart ? (
        <QueryView query={preview}>{(data) => <Preview {...data} />}</QueryView>
      ) : (
        <p>Running moves complete. New topics and the balancer may use {name} again.</p>
      )}
    </FormDialog>
  );
}

export function UnmetGoals({ unmet }: { readonly unmet: readonly UnmetGoal[] }): VNode {
  return (
    <>
      {unmet.map(({ goal, message }) => (
        <Notice key={message} tone="warning">
          <strong>Unmet goal ({goal}):</strong> {message}
        </Notice>
      ))}
    </>
  );
}

function Preview({ replicaCount, sizeBytes, unmet, notes }: DrainPreview): VNode {
  return (
    <>
      <p>
        The controller copies {formatCount(replicaCount, 'replica')} (
        {sizeBytes === null ? 'size unknown' : formatBytes(sizeBytes)}) to other brokers, and removes each
        original once its copy is in sync. New topics avoid a drained broker.
      </p>
      <UnmetGoals unmet={unmet} />
      {notes.map((note) => (
        <Notice key={note}>{note}</Notice>
      ))}
    </>
  );
}
