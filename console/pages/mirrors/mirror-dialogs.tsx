import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Cutover, CutoverRequest, MirrorPartitions } from '../../../src/gateway/api/mirrors/model.ts';
import { mirrorLink } from '../../shell/links.ts';
import { setQueryParams } from '../../shell/router.ts';
import { Button } from '../../ui/button.tsx';
import { CodeBlock } from '../../ui/card.tsx';
import { api } from '../../ui/data/api.ts';
import { useQuery } from '../../ui/data/query.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { Checkbox, TextField } from '../../ui/form.tsx';
import { formatCount, formatInt } from '../../ui/format.ts';
import { LinkList } from '../../ui/resource-links.tsx';
import { QueryView } from '../../ui/states.tsx';
import { toast } from '../../ui/toast.tsx';
import { Problems } from './mirror-status.tsx';
import { partitionsPath, type Scope } from './mirror-tables.tsx';

interface DialogProps extends Scope {
  readonly onChange: () => void;
  readonly onClose: () => void;
}

const CUTOVERS = {
  promote: {
    label: 'Promote',
    started: 'Started the promotion of',
    effect:
      'Stop the clients of the source first. If it receives records meanwhile, the promotion is rolled back.',
  },
  failover: {
    label: 'Fail over',
    started: 'Started the failover of',
    effect: 'Records that have not been copied stay missing, and open transactions are aborted.',
  },
} as const;

export function PauseDialog(props: DialogProps): VNode {
  const { mirror, topic, onClose } = props;
  return (
    <FormDialog
      title={`Pause ${topic ?? mirror}`}
      submitLabel="Pause"
      onSubmit={() => change(props, 'pause', {}, 'Paused')}
      onClose={onClose}
    >
      <p>Topics stay read-only. Resume before the source deletes records that have not been copied.</p>
    </FormDialog>
  );
}

export function ResumeDialog(props: DialogProps): VNode {
  const { mirror, topic, onClose } = props;
  const [acceptLoss, setAcceptLoss] = useState(false);
  const stopped = useQuery<MirrorPartitions>(partitionsPath(props, 'stopped'));
  const losses = (stopped.data?.partitions ?? []).flatMap(({ topic: name, partition, loss }) =>
    loss === null ? [] : { topic: name, partition, ...loss },
  );
  const lines = losses.map(
    ({ topic: name, partition, cause, startOffset, endOffset }) =>
      `${name}:${partition} offsets ${formatInt(startOffset)} to ${formatInt(BigInt(endOffset) - 1n)} (${cause})`,
  );
  return (
    <FormDialog
      title={`Resume ${topic ?? mirror}`}
      submitLabel={acceptLoss ? 'Accept loss and resume' : 'Resume'}
      danger={acceptLoss}
      onSubmit={() => change(props, 'resume', { acceptedLosses: acceptLoss ? losses : [] }, 'Resumed')}
      onClose={onClose}
    >
      <p>Copying continues where it ended. A stopped partition stops again if the cause remains.</p>
      <QueryView query={stopped}>
        {() =>
          losses.length > 0 && (
            <>
              <CodeBlock label="Affected offsets">{lines.join('\n')}</CodeBlock>
              {losses.some(({ cause }) => cause === 'records-expired') && (
                <p>
                  Unless retention is local, accepting also deletes copied records that the source has
                  deleted.
                </p>
              )}
              <Checkbox
                label="Accept that records in these ranges may be lost"
                checked={acceptLoss}
                onChange={setAcceptLoss}
              />
            </>
          )
        }
      </QueryView>
    </FormDialog>
  );
}

export function CutoverDialog(props: DialogProps & Pick<CutoverRequest, 'mode'>): VNode {
  const { mirror, topic, mode, onClose } = props;
  const { label, started, effect } = CUTOVERS[mode];
  const name = topic ?? mirror;
  const [typed, setTyped] = useState('');
  const [attempt, setAttempt] = useState(0);
  const preview = useQuery<Cutover>(`${mode} ${attempt}`, {
    load: () => post(props, 'cutover/preview', { mode }),
  });
  const isReady = preview.data?.problems.every(({ severity }) => severity !== 'blocker') ?? false;
  const start = async (): Promise<void> => {
    await change(props, 'cutover', { mode, previewed: preview.data }, started);
    if (mode === 'failover') setQueryParams({ tab: 'failover', q: null, sort: null });
  };
  return (
    <FormDialog
      title={`${label} ${name}`}
      submitLabel={label}
      wide
      danger={mode === 'failover'}
      canSubmit={isReady && typed === name}
      onSubmit={start}
      onStale={() => setAttempt(attempt + 1)}
      onClose={onClose}
    >
      <p>Copying ends permanently, and clients can write here. {effect}</p>
      <QueryView query={preview}>
        {({ topics, problems }) => (
          <>
            <p>
              {formatCount(topics.length, 'topic')}:{' '}
              <LinkList names={topics} linkTo={(each) => mirrorLink(mirror, each)} />
            </p>
            <Problems problems={problems} />
            {isReady ? (
              <TextField label={`Type ${name} to confirm`} value={typed} onChange={setTyped} mono />
            ) : (
              <div>
                <Button icon="refresh" onClick={() => setAttempt(attempt + 1)}>
                  Check again
                </Button>
              </div>
            )}
          </>
        )}
      </QueryView>
    </FormDialog>
  );
}

async function change(props: DialogProps, action: string, body: object, outcome: string): Promise<void> {
  await post(props, action, body);
  toast(`${outcome} ${props.topic ?? props.mirror}`);
  props.onChange();
}

function post<T>({ mirror, topic }: Scope, action: string, body: object): Promise<T> {
  return api.post(`${mirrorLink(mirror)}/${action}`, { ...body, ...(topic && { topics: [topic] }) });
}
