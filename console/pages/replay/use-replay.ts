/** Hooks that stream the preview and the run of a replay. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type {
  ReplayEvent,
  ReplayPreview,
  ReplayPreviewEvent,
  ReplayProgress,
  ReplayReport,
  ReplayRequestInput,
} from '../../../src/gateway/api/replay/model.ts';
import { api, asApiError } from '../../ui/data/api.ts';
import { streamJsonLines } from '../../ui/data/stream.ts';
import { formatCount } from '../../ui/format.ts';
import { toast } from '../../ui/toast.tsx';

/** Keeps every keystroke from starting a scan. */
const PREVIEW_DELAY_MS = 300;
const INTERRUPTED = 'The response ended early.';

export interface PreviewState {
  readonly progress?: ReplayProgress;
  readonly preview?: ReplayPreview;
  readonly error?: string;
}

/** Never returns the preview of an earlier request. The request must be memoized. */
export function usePreview(request: ReplayRequestInput | null): PreviewState {
  const [state, setState] = useState<PreviewState & { readonly request?: ReplayRequestInput }>({});
  useEffect(() => {
    if (request === null) return undefined;
    const controller = new AbortController();
    const { signal } = controller;
    const load = async (): Promise<void> => {
      try {
        for await (const event of streamJsonLines<ReplayPreviewEvent>('replays/preview', {
          body: request,
          signal,
        })) {
          if (event.type === 'preview') return setState({ request, preview: event });
          if (event.type !== 'progress') return setState({ request, error: event.error.message });
          setState({ request, progress: event });
        }
        setState({ request, error: INTERRUPTED });
      } catch (error) {
        if (!signal.aborted) setState({ request, error: asApiError(error).message });
      }
    };
    const timer = setTimeout(() => void load(), PREVIEW_DELAY_MS);
    return () => {
      clearTimeout(timer);
      controller.abort();
    };
  }, [request]);
  return state.request === request ? state : {};
}

export interface RunState {
  /** One for the first run and one for each resumption. */
  readonly reports: readonly ReplayReport[];
  readonly isRunning?: boolean;
  readonly isStopping?: boolean;
  /** By the current run. */
  readonly written?: number;
  readonly error?: string;
  /** Whether a run ended without a report, so that running again could write duplicates. */
  readonly isOutcomeUnknown?: boolean;
}

export interface Run extends RunState {
  readonly start: (request: ReplayRequestInput) => void;
  readonly stop: () => void;
}

interface ActiveRun {
  streamId?: string;
  isStopping?: boolean;
  /** The dialog is gone, so the result goes to a toast. */
  isDetached?: boolean;
}

export function useRun(): Run {
  const [state, setState] = useState<RunState>({ reports: [] });
  const active = useRef<ActiveRun | null>(null);
  const update = (changes: Partial<RunState>): void => setState((last) => ({ ...last, ...changes }));
  const stop = (): void => {
    const run = active.current;
    if (run === null) return;
    run.isStopping = true;
    update({ isStopping: true });
    if (run.streamId !== undefined)
      api.post(`streams/${run.streamId}/stop`).catch(() => update({ isStopping: false }));
  };
  const follow = async (body: ReplayRequestInput, run: ActiveRun): Promise<ReplayReport> => {
    for await (const event of streamJsonLines<ReplayEvent>('replays', { body })) {
      if (event.type === 'report') return event;
      if (event.type === 'progress') update({ written: event.records });
      if (event.type !== 'started') continue;
      run.streamId = event.streamId;
      if (run.isStopping) stop();
    }
    throw new Error(INTERRUPTED);
  };
  const execute = async (request: ReplayRequestInput): Promise<void> => {
    if (active.current !== null) return;
    const run: ActiveRun = {};
    const { reports } = state;
    active.current = run;
    setState({ reports, isRunning: true });
    addEventListener('beforeunload', confirmUnload);
    try {
      const report = await follow(request, run);
      setState({ reports: [...reports, report] });
      if (run.isDetached)
        toast(`The replay stopped after writing ${formatCount(report.written, 'record')}`, 'danger');
    } catch (error) {
      const { status, code, message } = asApiError(error);
      // Only the gateway's own error response, unlike a proxy's, shows that the run never started.
      const isOutcomeUnknown = run.streamId !== undefined || status === 0 || code.startsWith('HTTP_');
      update({ isRunning: false, error: message, isOutcomeUnknown });
      if (run.isDetached) toast(`The replay failed: ${message}`, 'danger');
    } finally {
      active.current = null;
      removeEventListener('beforeunload', confirmUnload);
    }
  };
  useEffect(
    () => () => {
      if (active.current !== null) active.current.isDetached = true;
      stop();
    },
    [],
  );
  return { ...state, start: (request) => void execute(request), stop };
}

function confirmUnload(event: Event): void {
  event.preventDefault();
}
