/** A replay and its resumptions. It outlives its dialog, so that leaving the page keeps the report. */
import { useEffect, useState } from 'preact/hooks';
import type {
  ReplayCheckpoint,
  ReplayEvent,
  ReplayReport,
  ReplayRequestInput,
} from '../../../src/gateway/api/replay/model.ts';
import { useSession } from '../../shell/session.ts';
import { Store, useStore } from '../../shell/store.ts';
import { api, asApiError } from '../../ui/data/api.ts';
import { streamJsonLines } from '../../ui/data/stream.ts';
import { toast } from '../../ui/toast.tsx';
import { INTERRUPTED } from './use-preview.ts';

/** `interrupted` is built from the last checkpoint, after which more records may have been written. */
export interface RunReport extends Omit<ReplayReport, 'outcome' | 'warnings'> {
  readonly outcome: ReplayReport['outcome'] | 'interrupted';
}

export interface RunState {
  readonly request?: ReplayRequestInput;
  /** The number of previewed records. */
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

/** The unfinished runs whose dialog disappeared without being closed, by user and dialog. */
const abandoned = new Map<string, Run>();

/** Takes over the run that a dialog with the same ID abandoned, if any. */
export function useRun(dialogId: string): Run {
  const key = JSON.stringify([useSession().user, dialogId]);
  const [run] = useState(() => abandoned.get(key) ?? new Run());
  useStore(run.state);
  useEffect(() => {
    abandoned.delete(key);
    return () => {
      const { isRunning, reports } = run.state.value;
      if (run.isDismissed || !(isRunning || reports.at(-1)?.cursor)) return;
      run.stop();
      abandoned.set(key, run);
      toast('The replay is stopped. Open its dialog again for the report, or to resume.', 'danger');
    };
  }, []);
  return run;
}

export class Run {
  readonly state = new Store<RunState>({ total: 0, reports: [] });
  isDismissed = false;
  /** The last run that lost its connection. It may still be writing if the network was down for its stop. */
  #lostStreamId: string | undefined;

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
      this.#lostStreamId = this.state.value.streamId ?? this.#lostStreamId;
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
    // This fails if that run has already ended.
    if (this.#lostStreamId !== undefined)
      await api.post(`streams/${this.#lostStreamId}/stop`).catch(() => undefined);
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
    failed = 0,
    skipped = 0,
    ranges = [],
    omitted = [],
    cursor = request?.cursor ?? null,
  } = checkpoint ?? {};
  const counts = { written, failed, skipped, unknown: 0 };
  return { type: 'report', outcome: 'interrupted', error, ...counts, ranges, problems: [], omitted, cursor };
}
