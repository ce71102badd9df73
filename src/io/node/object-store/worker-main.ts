/** Entry point of the remote storage worker. See `WorkerObjectStore`. */
import { readdirSync } from 'node:fs';
import { constants, getPriority, setPriority } from 'node:os';
import { type ObjectStoreConfig, ObjectStoreError } from '../../object-store.ts';
import { ParentChannel } from '../../process/parent-channel.ts';
import { disableFastApiCalls } from '../../process/v8-flags.ts';
import { loadAddon } from '../addon/loader.ts';
import type { Backend } from './backend.ts';
import { DirectoryBackend } from './directory-backend.ts';
import type { Operation, ParentMessage, StoreTimeouts, WorkerMessage } from './messages.ts';

/** Local traffic comes first, but uploads must keep up with it on a saturated machine. */
const ADDED_NICENESS = 5;

const running = new Map<number, AbortController>();
const opened = Promise.withResolvers<Backend>();

disableFastApiCalls();
// An ordinary exit would wait for threads that are blocked on a hung mount.
process.once('disconnect', () => process.kill(process.pid, 'SIGKILL'));
const parent = new ParentChannel<ParentMessage, WorkerMessage>(onMessage);

function onMessage(message: ParentMessage): void {
  if (message.kind === 'open')
    opened.resolve(openBackend(message.config, message.timeouts).finally(lowerPriority));
  else if (message.kind === 'run') void respond(message.id, message.operation);
  else if (message.kind === 'cancel') running.get(message.id)?.abort();
  else parent.send({ kind: 'pong' });
}

async function openBackend(config: ObjectStoreConfig, timeouts: StoreTimeouts): Promise<Backend> {
  const watch = { hungMs: timeouts.hungMs, onHung: (text: string) => parent.send({ kind: 'hung', text }) };
  if (config.kind === 'directory') return new DirectoryBackend(config, watch);
  const { S3Backend } = await import('./s3-backend.ts');
  return new S3Backend(config, timeouts.stallMs, watch);
}

async function respond(id: number, operation: Operation): Promise<void> {
  const controller = new AbortController();
  running.set(id, controller);
  try {
    const value = await execute(await opened.promise, operation, controller.signal);
    parent.send({ kind: 'result', id, value: value ?? null });
  } catch (error) {
    const { code, objectBytes } =
      error instanceof ObjectStoreError ? error : { code: 'unavailable' as const, objectBytes: null };
    parent.send({ kind: 'error', id, code, text: (error as Error).message, objectBytes });
  } finally {
    running.delete(id);
  }
}

function execute(backend: Backend, operation: Operation, signal: AbortSignal): Promise<unknown> {
  switch (operation.name) {
    case 'put':
      return backend.put(operation.key, operation.source, signal);
    case 'get':
      return backend.get(operation.key, operation.range);
    case 'download':
      return backend.download(operation.key, operation.target);
    case 'list':
      return backend.list(operation.prefix, operation.afterKey);
    case 'delete':
      return backend.delete(operation.key);
    case 'abortUploads':
      return backend.abortUploads(operation.prefix);
  }
}

function lowerPriority(): void {
  const { binding } = loadAddon();
  try {
    const niceness = Math.min(getPriority() + ADDED_NICENESS, constants.priority.PRIORITY_LOW);
    if (binding === null) setPriority(niceness);
    else for (const thread of readdirSync('/proc/self/task')) binding.threadYields(Number(thread), niceness);
  } catch {
    // A sandbox may forbid this.
  }
}
