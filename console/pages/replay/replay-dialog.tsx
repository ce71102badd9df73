/** The steps that all replays share: a form with a live preview, progress, and the report. */
import type { ComponentChildren, VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { ReplayRequestInput } from '../../../src/gateway/api/replay/model.ts';
import { ProgressBar } from '../../ui/badge.tsx';
import { Button } from '../../ui/button.tsx';
import { Dialog } from '../../ui/dialog.tsx';
import { formatCount, formatInt } from '../../ui/format.ts';
import { Notice } from '../../ui/states.tsx';
import { PreviewView, Refusal } from './preview-view.tsx';
import { ReportView } from './report-view.tsx';
import { countWritten, type RunState, useRun } from './run.ts';
import { usePreview } from './use-preview.ts';
import { type WriteOptions, WriteOptionFields } from './write-options.tsx';
import './replay.css';

interface ReplayDialogProps {
  readonly title: string;
  /** Starts the label of the button that writes, such as "Copy". */
  readonly verb: string;
  /** Memoized. Null while the form is incomplete. */
  readonly source: Pick<ReplayRequestInput, 'record' | 'range' | 'deadLetters' | 'file'> | null;
  /** The initial destination. Null returns dead letters to their source. */
  readonly defaultTopic: string | null;
  readonly onClose: (hasWritten: boolean) => void;
  readonly children: ComponentChildren;
}

export function ReplayDialog(props: ReplayDialogProps): VNode {
  const { title, verb, source, defaultTopic, onClose, children } = props;
  const [options, setOptions] = useState<WriteOptions>({ to: defaultTopic || undefined });
  const isRouted = defaultTopic === null;
  const [generation, setGeneration] = useState(0);
  const request = useMemo(
    () => (source && (options.to || isRouted) ? { ...source, ...options } : null),
    [source, options],
  );
  const run = useRun();
  const state = run.state.value;
  const { isRunning, isStopping, reports, error } = state;
  const hasStarted = isRunning === true || reports.length > 0;
  const previewState = usePreview(hasStarted ? null : request);
  const { records = 0, writtenEarlier = 0 } = previewState.preview ?? {};
  const total = hasStarted ? state.total : writtenEarlier + records;
  const body = hasStarted ? state.request : request;
  const isFile = body?.file !== undefined;
  const cursor = (reports.at(-1) ?? previewState.preview)?.cursor;
  const change = (changes: WriteOptions): void => setOptions({ ...options, ...changes });
  const start = (): void => {
    if (body && cursor) void run.start({ ...body, cursor }, total);
  };
  const close = (): void => {
    if (!isRunning) return onClose(hasStarted);
    run.stop();
    // The browser has closed the dialog, so a new one shows the report.
    setGeneration(generation + 1);
  };
  const footer = (
    <>
      {error && <Notice tone="danger">{error}</Notice>}
      <Button busy={isRunning && isStopping} onClick={isRunning ? () => run.stop() : close}>
        {isRunning ? 'Stop' : hasStarted ? 'Done' : 'Cancel'}
      </Button>
      {cursor !== null && (
        <Button variant="primary" busy={isRunning} disabled={!hasStarted && records === 0} onClick={start}>
          {reports.length > 0 && !body?.record
            ? 'Resume'
            : records === 0
              ? verb
              : `${verb} ${formatCount(records, 'record')}`}
        </Button>
      )}
    </>
  );
  return (
    <Dialog key={generation} title={title} wide footer={footer} onClose={close}>
      {hasStarted ? (
        <RunView
          {...state}
          onChange={(changes) => {
            run.reset();
            change(changes);
          }}
        />
      ) : (
        <>
          {children}
          <WriteOptionFields source={source} isRouted={isRouted} options={options} onChange={setOptions} />
          {request && <PreviewView {...previewState} isFile={isFile} onChange={change} />}
        </>
      )}
    </Dialog>
  );
}

function RunView(props: RunState & { readonly onChange: (changes: WriteOptions) => void }): VNode {
  const { request, reports, checkpoint, total, isRunning, onChange } = props;
  const { error, written: lastWritten } = reports.at(-1) ?? {};
  // Some permissions can be checked only by the first write.
  if (!isRunning && lastWritten === 0 && error?.message.includes('atLeastOnce=true'))
    return <Refusal message={error.message} onChange={onChange} />;
  if (!isRunning) return <ReportView reports={reports} request={request} />;
  const written = countWritten(
    checkpoint ? [...reports, { ...checkpoint, written: checkpoint.records }] : reports,
  );
  return (
    <>
      <p>
        Wrote {formatInt(written)} of {formatCount(total, 'record')}…
      </p>
      <ProgressBar label="Records written" fraction={written / total} />
    </>
  );
}
