/** Both ends of the gateway's worker thread. `node:worker_threads` is loaded only when one is started. */
import { join } from 'node:path';
import type * as WorkerThreads from 'node:worker_threads';
import { findPackageFile, readPackageFile } from '../node/package-files.ts';
import { IS_SINGLE_EXECUTABLE } from '../node/single-executable.ts';

/** Defined by the bundler. */
declare const ODRADEK_VERSION: string | undefined;

const SCRIPT = 'gateway.cjs';
/** A worker that exceeds this limit is terminated without affecting the rest of the process. */
const MAX_HEAP_MB = 1024;

export interface WorkerHandle {
  /** Resolves with the uncaught error, if there was one. */
  readonly exited: Promise<Error | undefined>;
  send(message: string): void;
  setKeepsProcessAlive(isEnabled: boolean): void;
  terminate(): void;
}

/** @throws BrokerError if the worker's script is missing from the installation */
export function startGatewayWorker<Message>(
  data: unknown,
  onMessage: (message: Message) => void,
): WorkerHandle {
  const { Worker } = process.getBuiltinModule('node:worker_threads');
  const worker = new Worker(workerScript(), {
    eval: IS_SINGLE_EXECUTABLE,
    workerData: data,
    // The embedding program's flags, such as --input-type or a test runner's --import, do not apply here.
    execArgv: [],
    resourceLimits: { maxOldGenerationSizeMb: MAX_HEAP_MB },
  });
  let failure: Error | undefined;
  worker.on('message', onMessage);
  worker.on('error', (error: Error) => (failure = error));
  return {
    exited: new Promise((resolve) => worker.once('exit', () => resolve(failure))),
    send: (message) => worker.postMessage(message),
    setKeepsProcessAlive: (isEnabled) => (isEnabled ? worker.ref() : worker.unref()),
    terminate: () => void worker.terminate(),
  };
}

/** Returns the script's path, or its text in a single executable. */
function workerScript(): string {
  if (IS_SINGLE_EXECUTABLE) return readPackageFile(SCRIPT).toString();
  if (typeof ODRADEK_VERSION === 'string') return findPackageFile(SCRIPT);
  return join(import.meta.dirname, '../../gateway/worker.ts');
}

export interface WorkerHost<Data, Message> {
  readonly data: Data;
  send(message: Message): void;
  nextMessage(): Promise<unknown>;
  /** Ends this thread only. */
  exit(): never;
}

/** Must be called in a worker thread. */
export function connectToHost<Data, Message>(): WorkerHost<Data, Message> {
  const threads = process.getBuiltinModule('node:worker_threads');
  const port = threads.parentPort as WorkerThreads.MessagePort;
  return {
    data: threads.workerData as Data,
    send: (message) => port.postMessage(message),
    nextMessage: () => new Promise((resolve) => port.once('message', resolve)),
    exit: () => process.exit(0),
  };
}
