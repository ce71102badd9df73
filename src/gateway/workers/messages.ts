/** The contract between the pool and its workers. All values are copied as by `structuredClone`. */
import type { Logger } from '../../base/logger.ts';
import type { LogMessage } from '../host/log-forwarding.ts';

export interface TaskContext {
  readonly signal: AbortSignal;
  readonly logger: Logger;
  /** Calls the task's `onCall` in the gateway. It never settles once the task has returned. */
  readonly call: (request: unknown) => Promise<unknown>;
}

/** A thrown error loses its class, so a task returns its expected failures as values. */
export type Task = (input: never, context: TaskContext) => unknown;
export type TaskTable = Readonly<Record<string, () => Promise<Task>>>;

export type Outcome = { readonly value: unknown } | { readonly error: unknown };

export type PoolMessage =
  | { readonly type: 'run'; readonly taskId: number; readonly name: string; readonly input: unknown }
  | { readonly type: 'cancel'; readonly taskId: number }
  | { readonly type: 'reply'; readonly taskId: number; readonly callId: number; readonly outcome: Outcome };

export type WorkerMessage =
  | { readonly type: 'heartbeat'; readonly residentBytes: number | null }
  | { readonly type: 'call'; readonly taskId: number; readonly callId: number; readonly request: unknown }
  | { readonly type: 'done'; readonly taskId: number; readonly outcome: Outcome }
  | LogMessage;

export function outcomeOf(result: Promise<unknown>): Promise<Outcome> {
  return result.then(
    (value) => ({ value }),
    (error: unknown) => ({ error }),
  );
}

export function settle(result: PromiseWithResolvers<unknown>, outcome: Outcome): void {
  if ('error' in outcome) result.reject(outcome.error);
  else result.resolve(outcome.value);
}
