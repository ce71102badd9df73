/** Runs schema tasks in workers and caches their results by content, so that no result is ever stale. */
import { LRUCache } from 'lru-cache';
import type { Secrets } from '../../../io/secrets.ts';
import { type Lane, LANES } from '../../workers/lanes.ts';
import { WorkerError, WorkerMemoryError } from '../../workers/worker-error.ts';
import { registryError } from '../errors.ts';
import type { RegistryOptions } from '../service.ts';
import type { SchemaTask, TaskResult } from './tasks.ts';

export const MAX_CACHED_BYTES = 32 * 1024 * 1024;
/** The objects around a result's strings. */
const ENTRY_BYTES = 1024;
/** A longer source can take a second to parse, so it waits with the compatibility checks. */
const MAX_QUICK_LENGTH = 128 * 1024;

export class Analyzer {
  readonly #workers: RegistryOptions['workers'];
  readonly #secrets: Secrets;
  readonly #results = new LRUCache<string, TaskResult>({
    maxSize: MAX_CACHED_BYTES,
    sizeCalculation: (result, key) => ENTRY_BYTES + 2 * (key.length + JSON.stringify(result).length),
  });
  /** Producers that start together send the same schema. */
  readonly #running = new Map<string, Promise<TaskResult>>();
  readonly #digests = new WeakMap<object, string>();

  constructor(workers: RegistryOptions['workers'], secrets: Secrets) {
    this.#workers = workers;
    this.#secrets = secrets;
  }

  /** Hashes UTF-16, because UTF-8 does not distinguish unpaired surrogates. */
  digest(text: string): string {
    return this.#secrets.hash('sha256', Buffer.from(text, 'utf16le')).toString('base64');
  }

  /** Returns the digest of the text, which is computed once for each object. */
  digestOf(content: { readonly schema: string }): string {
    const digest = this.#digests.get(content) ?? this.digest(content.schema);
    this.#digests.set(content, digest);
    return digest;
  }

  cached(key: string): TaskResult | undefined {
    return this.#results.get(key);
  }

  /**
   * @param key identifies the task's complete input
   * @throws RegistryError if the task exceeds its budget or no worker is available
   */
  run(key: string, task: SchemaTask, user: string | null): Promise<TaskResult> {
    const running =
      this.#running.get(key) ?? this.#run(key, task, user).finally(() => this.#running.delete(key));
    this.#running.set(key, running);
    return running;
  }

  async #run(key: string, task: SchemaTask, user: string | null): Promise<TaskResult> {
    try {
      let result = await this.#workers.run('analyzeSchema', task, { lane: laneOf(task), user });
      if ('spellings' in result) {
        const spellings = result.spellings.map(({ form, value }) => ({ form, value: this.digest(value) }));
        result = { ...result, spellings };
      }
      this.#results.set(key, result);
      return result;
    } catch (error) {
      throw error instanceof WorkerError ? fromWorkerError(error, task) : error;
    }
  }
}

function laneOf({ kind, sources: [{ text, dependencies }] }: SchemaTask): Lane {
  // Consumers need a format, so it never waits for a check.
  if (kind === 'format') return LANES.schemaParse;
  const length = [...dependencies.values()].reduce((sum, dependency) => sum + dependency.length, text.length);
  return kind === 'compare' || length > MAX_QUICK_LENGTH ? LANES.schemaCheck : LANES.schemaParse;
}

function fromWorkerError(error: WorkerError, { kind }: SchemaTask): Error {
  const { code, message } = error;
  if (code === 'WORKERS_BUSY') return registryError('TOO_MANY_REQUESTS', message);
  if (code === 'WORKER_FAILED')
    return registryError(error instanceof WorkerMemoryError ? 'TOO_MANY_REQUESTS' : 'INTERNAL', message);
  const action = kind === 'compare' ? 'check for compatibility' : 'parse';
  return registryError('INVALID_SCHEMA', `The schema is too complex to ${action}. ${message}`);
}
