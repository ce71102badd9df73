/** A replay and its resumptions. */
import { useEffect, useState } from 'preact/hooks';
import type {
  ReplayCheckpoint,
  ReplayEvent,
  ReplayReport,
  ReplayRequestInput,
} from '../../../src/gateway/api/replay/model.ts';
import { Store, useStore } from '../../shell/store.ts';
import { api, asApiError } from '../../ui/data/api.ts';
import { streamJsonLines } from '../../ui/data/stream.ts';
import { toast } from '../../ui/toast.tsx';
import { INTERRUPTED } from './use-preview.ts';

/** `interrupted` is built from the last checkpoint, after which more records may have been written. */
export interface RunReport extends Omit<ReplayReport, 'outcome' | 'warnings' | 'replayId'> {
  readonly outcome: ReplayReport['outcome'] | 'interrupted';
}

export interface RunState {
  readonly request?: ReplayRequestInput;
  /** The previewed records, and those that earlier runs have written. */
  readonly total: number;
  /** One for the first run and one for each resumption. */
  readonly reports: readonly RunReport[];
  readonly isRunning?: boolean;
  readonly isStopping?: boolean;
  /** Of the current run. */
  readonly checkpoint?: ReplayCheckpoint;
  readonly streamId?: string;
  /** Why the latest run could not start. */
  readonly error?: string;
}

/** Stops the run when its dialog disappears. The cluster keeps its position. */
export function useRun(): Run {
  const [run] = useState(() => new Run());
  useStore(run.state);
  useEffect(
    () => () => {
      const { isRunning, request } = run.state.value;
      if (!isRunning) return;
      run.stop();
      toast(
        `The replay was stopped.${storesPosition(request) ? ' Start it again to continue.' : ''}`,
        'danger',
      );
    },
    [],
  );
  return run;
}

/** Whether a run continues exactly where the last one ended. */
export function storesPosition(request: ReplayRequestInput | undefined): boolean {
  return request?.record === undefined && request?.atLeastOnce !== true;
}

/** A stored position also counts the records of a run whose report was lost. */
export function countWritten(reports: readonly Pick<RunReport, 'written' | 'writtenEarlier'>[]): number {
  return reports.reduce((sum, { written, writtenEarlier }) => Math.max(sum, writtenEarlier) + written, 0);
}

export class Run {
  readonly state = new Store<RunState>({ total: 0, reports: [] });

  reset(): void {
    this.state.set({ total: 0, reports: [] });
  }

  async start(request: ReplayRequestInput, total: number): Promise<void> {
    const { isRunning, reports } = this.state.value;
    if (isRunning) return;
    const idle = { request, total, reports };
    const confirmUnload = (event: Event): void => event.preventDefault();
    this.state.set({ ...idle, isRunning: true });
    addEventListener('beforeunload', confirmUnload);
    try {
      this.state.set({ ...idle, reports: [...reports, await this.#follow(request)] });
    } catch (error) {
      const { status, code, message } = asApiError(error);
      // Only the gateway's own error response, unlike a proxy's, shows that the run never started.
      if (this.state.value.streamId === undefined && status !== 0 && !code.startsWith('HTTP_'))
        return this.state.set({ ...idle, error: message });
      // The gateway may not have noticed that the connection is gone.
      this.stop();
      this.state.set({
        ...idle,
        reports: [...reports, interruptedReport(this.state.value, { code, message })],
      });
    } finally {
      removeEventListener('beforeunload', confirmUnload);
    }
  }

  stop(): void {
    const { isRunning, streamId } = this.state.value;
    if (!isRunning) return;
    this.#update({ isStopping: true });
    if (streamId !== undefined)
      api.post(`streams/${streamId}/stop`).catch(() => this.#update({ isStopping: false }));
  }

  async #follow(body: ReplayRequestInput): Promise<ReplayReport> {
    for await (const event of streamJsonLines<ReplayEvent>('replays', { body })) {
      if (event.type === 'report') return event;
      if (event.type === 'progress') this.#update({ checkpoint: event });
      if (event.type !== 'started') continue;
      this.#update({ streamId: event.streamId });
      if (this.state.value.isStopping) this.stop();
    }
    throw new Error(INTERRUPTED);
  }

  #update(changes: Partial<RunState>): void {
    this.state.set({ ...this.state.value, ...changes });
  }
}

function interruptedReport({ request, checkpoint }: RunState, error: RunReport['error']): RunReport {
  const {
    records: written = 0,
    writtenEarlier = 0,
    failed = 0,
    skipped = 0,
    ranges = [],
    omitted = [],
    cursor = request?.cursor ?? null,
  } = checkpoint ?? {};
  const counts = { written, writtenEarlier, failed, skipped, unknown: 0 };
  return { type: 'report', outcome: 'interrupted', error, ...counts, ranges, problems: [], omitted, cursor };
}
