/** The steps that all replays share: a form with a live preview, progress, and the report. */
import type { ComponentChildren, VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { ReplayRequestInput } from '../../../src/gateway/api/replay/model.ts';
import { ProgressBar } from '../../ui/badge.tsx';
import { Button } from '../../ui/button.tsx';
import { Dialog } from '../../ui/dialog.tsx';
import { formatCount, formatInt } from '../../ui/format.ts';
import { Notice } from '../../ui/states.tsx';
import { PreviewView } from './preview-view.tsx';
import { ReportView } from './report-view.tsx';
import { type RunState, useRun } from './run.ts';
import { usePreview } from './use-preview.ts';
import { type WriteOptions, WriteOptionFields } from './write-options.tsx';
import './replay.css';

interface ReplayDialogProps {
  readonly title: string;
  /** Starts the label of the button that writes, such as "Copy". */
  readonly verb: string;
  /** Memoized. Null while the form is incomplete. */
  readonly source: Pick<ReplayRequestInput, 'record' | 'range' | 'deadLetters' | 'file'> | null;
  readonly defaults: WriteOptions;
  readonly onClose: (hasWritten: boolean) => void;
  readonly children: ComponentChildren;
}

export function ReplayDialog({ title, verb, source, defaults, onClose, children }: ReplayDialogProps): VNode {
  const [options, setOptions] = useState(defaults);
  const [generation, setGeneration] = useState(0);
  const request = useMemo(
    () => (source && (options.to || source.deadLetters) ? { ...source, ...options } : null),
    [source, options],
  );
  const run = useRun(`${title}/${defaults.to}`);
  const state = run.state.value;
  const { isRunning, isStopping, reports, error } = state;
  const hasStarted = isRunning === true || reports.length > 0;
  const previewState = usePreview(hasStarted ? null : request);
  const count = hasStarted ? state.total : (previewState.preview?.records ?? 0);
  const body = hasStarted ? state.request : request;
  const isFile = body?.file !== undefined;
  const cursor = (reports.at(-1) ?? previewState.preview)?.cursor;
  const start = (): void => {
    if (body && cursor) void run.start({ ...body, cursor }, count);
  };
  const close = (): void => {
    run.isDismissed = !isRunning;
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
        <Button variant="primary" busy={isRunning} disabled={count === 0} onClick={start}>
          {reports.length > 0 ? 'Resume' : count === 0 ? verb : `${verb} ${formatCount(count, 'record')}`}
        </Button>
      )}
    </>
  );
  return (
    <Dialog key={generation} title={title} wide footer={footer} onClose={close}>
      {hasStarted ? (
        <RunView {...state} isFile={isFile} />
      ) : (
        <>
          {children}
          <WriteOptionFields source={source} options={options} onChange={setOptions} />
          {request && (
            <PreviewView {...previewState} isFile={isFile} onRetry={() => setOptions({ ...options })} />
          )}
        </>
      )}
    </Dialog>
  );
}

function RunView({
  reports,
  checkpoint,
  total,
  isRunning,
  isFile,
}: RunState & { readonly isFile: boolean }): VNode {
  if (!isRunning) return <ReportView reports={reports} isFile={isFile} />;
  const written = reports.reduce((sum, report) => sum + report.written, checkpoint?.records ?? 0);
  return (
    <>
      <p>
        Wrote {formatInt(written)} of {formatCount(total, 'record')}…
      </p>
      <ProgressBar label="Records written" fraction={written / total} />
    </>
  );
}
