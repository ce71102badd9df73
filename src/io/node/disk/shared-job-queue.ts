import { Fifo } from '../../../base/fifo.ts';
import { type JobCallback, JobQueue, type StartJob } from './job-queue.ts';

/** Size of libuv's thread pool unless `UV_THREADPOOL_SIZE` is set. */
const DEFAULT_POOL_THREADS = 4;

interface Device {
  admittedCount: number;
  readonly waiting: Fifo<{ readonly start: StartJob; readonly done: JobCallback }>;
}

/** A `JobQueue` for several devices. None gets all slots, so a hung device cannot stop the others. */
export class SharedJobQueue {
  readonly #queue: JobQueue;
  readonly #devices = new Map<number, Device>();
  readonly #slotsPerDevice: number;
  readonly #slotsIfAlone: number;

  /** @param slotsIfAlone the limit until a second device has submitted a job */
  constructor(slots: number, slotsIfAlone = slots) {
    this.#queue = new JobQueue(slots);
    this.#slotsPerDevice = Math.max(1, slots - 1);
    this.#slotsIfAlone = slotsIfAlone;
  }

  run(queueId: number, start: StartJob, done: JobCallback): void {
    let device = this.#devices.get(queueId);
    if (device === undefined)
      this.#devices.set(queueId, (device = { admittedCount: 0, waiting: new Fifo() }));
    device.waiting.push({ start, done });
    this.#admitNext(device);
  }

  #admitNext(device: Device): void {
    const limit = this.#devices.size > 1 ? this.#slotsPerDevice : this.#slotsIfAlone;
    const next = device.admittedCount < limit ? device.waiting.shift() : undefined;
    if (next === undefined) return;
    device.admittedCount++;
    this.#queue.run(next.start, (code) => {
      device.admittedCount--;
      this.#admitNext(device);
      next.done(code);
    });
  }
}

export function poolThreads(): number {
  return Number.parseInt(process.env.UV_THREADPOOL_SIZE ?? '', 10) || DEFAULT_POOL_THREADS;
}
