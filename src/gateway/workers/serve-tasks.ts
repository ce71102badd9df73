/** The main function of a worker. */
import { NodeClock } from '../../io/node/clock.ts';
import { residentBytes } from '../../io/node/process-usage.ts';
import { ParentChannel, saveCompileCache } from '../../io/process/parent-channel.ts';
import { forwardingLogger } from '../host/log-forwarding.ts';
import {
  outcomeOf,
  type PoolMessage,
  settle,
  type Task,
  type TaskTable,
  type WorkerMessage,
} from './messages.ts';

const HEARTBEAT_INTERVAL_MS = 100;

interface RunningTask {
  readonly controller: AbortController;
  readonly calls: Map<number, PromiseWithResolvers<unknown>>;
}

export function serveTasks(table: TaskTable): void {
  const clock = new NodeClock({});
  const loaded = new Map<string, Task>();
  const running = new Map<number, RunningTask>();
  const pool = new ParentChannel<PoolMessage, WorkerMessage>(receive);
  const logger = forwardingLogger((message) => pool.send(message));
  let nextCallId = 0;
  scheduleHeartbeat();

  function receive(message: PoolMessage): void {
    const { taskId } = message;
    const task = running.get(taskId);
    if (message.type === 'run')
      void outcomeOf(run(taskId, message.name, message.input)).then((outcome) => {
        running.delete(taskId);
        pool.send({ type: 'done', taskId, outcome });
      });
    else if (message.type === 'reply') {
      const call = task?.calls.get(message.callId);
      task?.calls.delete(message.callId);
      if (call !== undefined) settle(call, message.outcome);
    } else task?.controller.abort();
  }

  async function run(taskId: number, name: string, input: unknown): Promise<unknown> {
    const state: RunningTask = { controller: new AbortController(), calls: new Map() };
    running.set(taskId, state);
    const call = (request: unknown): Promise<unknown> => {
      const reply = Promise.withResolvers<unknown>();
      state.calls.set(nextCallId, reply);
      pool.send({ type: 'call', taskId, callId: nextCallId++, request });
      return reply.promise;
    };
    const task = loaded.get(name) ?? (await load(name));
    // Restarts the CPU budget, which excludes loading and earlier tasks.
    heartbeat();
    return await task(input as never, { signal: state.controller.signal, logger, call });
  }

  async function load(name: string): Promise<Task> {
    const task = await (table[name] as TaskTable[string])();
    loaded.set(name, task);
    saveCompileCache();
    return task;
  }

  function heartbeat(): void {
    pool.send({ type: 'heartbeat', residentBytes: residentBytes() });
  }

  function scheduleHeartbeat(): void {
    clock.schedule(clock.monotonicMs() + HEARTBEAT_INTERVAL_MS, () => {
      if (running.size > 0) heartbeat();
      scheduleHeartbeat();
    });
  }
}
