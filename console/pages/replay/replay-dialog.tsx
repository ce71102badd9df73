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
import { type Run, usePreview, useRun } from './use-replay.ts';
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
  const previewState = usePreview(request);
  const run = useRun();
  const count = previewState.preview?.records ?? 0;
  const isFile = source?.file !== undefined;
  const hasStarted = run.isRunning === true || run.isOutcomeUnknown === true || run.reports.length > 0;
  const cursor = run.isOutcomeUnknown ? null : (run.reports.at(-1) ?? previewState.preview)?.cursor;
  const start = (): void => {
    if (request && cursor) run.start({ ...request, cursor });
  };
  const close = (): void => {
    if (!run.isRunning) return onClose(hasStarted);
    run.stop();
    // The browser has closed the dialog, so a new one shows the report.
    setGeneration(generation + 1);
  };
  const footer = (
    <>
      {run.error && !run.isOutcomeUnknown && <Notice tone="danger">{run.error}</Notice>}
      <Button busy={run.isRunning && run.isStopping} onClick={run.isRunning ? run.stop : close}>
        {run.isRunning ? 'Stop' : hasStarted ? 'Done' : 'Cancel'}
      </Button>
      {(!hasStarted || cursor) && (
        <Button variant="primary" busy={run.isRunning} disabled={count === 0} onClick={start}>
          {run.reports.length > 0 ? 'Resume' : count === 0 ? verb : `${verb} ${formatCount(count, 'record')}`}
        </Button>
      )}
    </>
  );
  return (
    <Dialog key={generation} title={title} wide footer={footer} onClose={close}>
      {hasStarted ? (
        <RunView run={run} total={count} isFile={isFile} />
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

interface RunViewProps {
  readonly run: Run;
  readonly total: number;
  readonly isFile: boolean;
}

function RunView({ run, total, isFile }: RunViewProps): VNode {
  const written = run.reports.reduce((sum, report) => sum + report.written, run.written ?? 0);
  if (run.isOutcomeUnknown)
    return (
      <Notice tone="danger">
        {run.error} The replay ended without a report after writing at least {formatCount(written, 'record')}.
        Check the destination before you run it again.
      </Notice>
    );
  if (!run.isRunning) return <ReportView reports={run.reports} isFile={isFile} />;
  return (
    <>
      <p>
        Wrote {formatInt(written)} of {formatCount(total, 'record')}…
      </p>
      <ProgressBar label="Records written" fraction={written / total} />
    </>
  );
}
