import { BrokerError } from '../../base/broker-error.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import type { HttpBody, HttpResponse } from '../../io/http.ts';
import { ChildProgram, type ExitStatus } from '../../io/process/child-program.ts';
import { writeLogLine } from '../../io/process/output.ts';
import { environment } from '../../io/process/process.ts';
import type { StartMessage, SupervisorMessage, WorkerMessage } from './messages.ts';

/** Pings are counted instead of timed, so that a pause of the whole machine does not kill its workers. */
const PINGS_PER_TIMEOUT = 10;

/** Error code of a worker that was terminated by a signal. */
export const WORKER_KILLED = 'WORKER_KILLED';

export type AdminResponse = HttpResponse<HttpBody> | null;

/** One run of a worker, as seen by the supervisor. Every promise also resolves when the process exits. */
export class WorkerProcess {
  readonly #clock: Clock;
  readonly #child: ChildProgram<WorkerMessage, SupervisorMessage>;
  readonly #stages = {
    opened: Promise.withResolvers<boolean>(),
    ready: Promise.withResolvers<boolean>(),
    left: Promise.withResolvers<boolean>(),
  };
  readonly #exit = Promise.withResolvers<BrokerError | null>();
  /** By path. An entry remains after its deadline, so that requests to a frozen worker do not accumulate. */
  readonly #requests = new Map<string, PromiseWithResolvers<AdminResponse>>();
  #state: 'starting' | 'ready' | 'exited' = 'starting';
  #failure: BrokerError | null = null;
  #unansweredPings = 0;
  #pingTimer: TimerHandle | null = null;

  /** @param timeoutMs `odradek.worker.timeout.ms` */
  constructor(clock: Clock, start: StartMessage, timeoutMs: number) {
    this.#clock = clock;
    this.#child = new ChildProgram({
      args: ['start', '--supervised'],
      environment: environment(),
      // Concurrent writes to a shared pipe could interleave within a line.
      onOutputLine: writeLogLine,
      onMessage: (message) => this.#handle(message),
      onExit: (status) => this.#onExit(status),
    });
    this.#child.send(start);
    if (timeoutMs > 0) this.#watch(timeoutMs);
  }

  get pid(): number {
    return this.#child.pid;
  }

  get state(): 'starting' | 'ready' | 'exited' {
    return this.#state;
  }

  /** Resolves to null after a clean shutdown. */
  get exited(): Promise<BrokerError | null> {
    return this.#exit.promise;
  }

  /** Resolves to false if the process exits first. */
  reaches(stage: 'opened' | 'ready'): Promise<boolean> {
    return this.#stages[stage].promise;
  }

  /** Sends a GET to the worker's admin server. Resolves to null if there is no response in time. */
  request(path: string, timeoutMs: number): Promise<AdminResponse> {
    if (this.#state === 'exited') return Promise.resolve(null);
    const pending = this.#requests.get(path);
    if (pending !== undefined) return pending.promise;
    const request = Promise.withResolvers<AdminResponse>();
    const timer = this.#clock.schedule(this.#clock.monotonicMs() + timeoutMs, () => request.resolve(null));
    this.#requests.set(path, request);
    this.#child.send({ type: 'request', path });
    return request.promise.finally(() => this.#clock.cancel(timer));
  }

  /** Moves leadership away and drains the connections. A worker that is starting has neither. */
  async leave(isClusterStopping: boolean): Promise<void> {
    if (this.#state !== 'ready') return;
    this.#child.send({ type: 'leave', isClusterStopping });
    await this.#stages.left.promise;
  }

  close(): Promise<BrokerError | null> {
    this.#child.send({ type: 'close' });
    return this.exited;
  }

  kill(reason: BrokerError | null = null): void {
    this.#failure ??= reason;
    this.#child.kill();
  }

  #handle(message: WorkerMessage): void {
    this.#unansweredPings = 0;
    if (this.#state === 'exited' || message.type === 'pong') return;
    if (message.type === 'failed') return this.kill(new BrokerError(message.code, message.message));
    if (message.type === 'response') {
      this.#requests.get(message.path)?.resolve(message.response);
      this.#requests.delete(message.path);
      return;
    }
    if (message.type === 'ready') this.#state = 'ready';
    this.#stages[message.type].resolve(true);
  }

  #watch(timeoutMs: number): void {
    this.#pingTimer = this.#clock.schedule(this.#clock.monotonicMs() + timeoutMs / PINGS_PER_TIMEOUT, () => {
      if (this.#unansweredPings++ === PINGS_PER_TIMEOUT)
        return this.kill(new BrokerError('WORKER_FAILED', `unresponsive for ${timeoutMs} ms`));
      this.#child.send({ type: 'ping' });
      this.#watch(timeoutMs);
    });
  }

  #onExit(status: ExitStatus): void {
    this.#state = 'exited';
    if (this.#pingTimer !== null) this.#clock.cancel(this.#pingTimer);
    for (const stage of Object.values(this.#stages)) stage.resolve(false);
    for (const request of this.#requests.values()) request.resolve(null);
    this.#exit.resolve(this.#failure ?? exitError(status));
  }
}

function exitError({ code, signal }: ExitStatus): BrokerError | null {
  if (code === 0) return null;
  if (signal !== null) return new BrokerError(WORKER_KILLED, `killed by ${signal}`);
  return new BrokerError(
    'WORKER_FAILED',
    code === null ? 'could not be spawned' : `exited with code ${code}`,
  );
}
