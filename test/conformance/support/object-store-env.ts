import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import {
  WorkerObjectStore,
  type WorkerStoreOptions,
} from '../../../src/io/node/object-store/worker-store.ts';
import {
  type ByteRange,
  type FileSlice,
  type ObjectStore,
  type ObjectStoreConfig,
  ObjectStoreError,
  type StoreCallback,
} from '../../../src/io/object-store.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

type Drive = <T>(promise: Promise<T>) => Promise<T>;

/** Adapts a store to promises, and checks that each callback is called once and asynchronously. */
export class TestStore<Port extends ObjectStore = ObjectStore> {
  readonly port: Port;
  readonly #drive: Drive;

  constructor(port: Port, drive: Drive = (promise) => promise) {
    this.port = port;
    this.#drive = drive;
  }

  put(key: string, source: Buffer | FileSlice): Promise<null> {
    return this.call((done) => this.port.put(key, source, done));
  }

  get(key: string, range: ByteRange | null = null): Promise<Buffer> {
    return this.call((done) => this.port.get(key, range, done));
  }

  download(key: string, target: FileSlice): Promise<null> {
    return this.call((done) => this.port.download(key, target, done));
  }

  list(prefix: string, afterKey = ''): Promise<string[]> {
    return this.call((done) => this.port.list(prefix, afterKey, done));
  }

  delete(key: string): Promise<null> {
    return this.call((done) => this.port.delete(key, done));
  }

  abortUploads(prefix: string): Promise<null> {
    return this.call((done) => this.port.abortUploads(prefix, done));
  }

  call<T>(start: (done: StoreCallback<T>) => void): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    let calls = 0;
    start((outcome) => {
      assert.equal(++calls, 1, 'the callback is called once');
      if (outcome instanceof ObjectStoreError) reject(outcome);
      else resolve(outcome);
    });
    assert.equal(calls, 0, 'the callback is asynchronous');
    return this.#drive(promise);
  }
}

export interface LocalFiles {
  createFile(content: Buffer): FileSlice;
  readFile(path: string): Buffer;
}

export interface ObjectStoreEnv extends LocalFiles {
  readonly store: TestStore;
  /** Creates objects by the fastest means. */
  populate(keys: readonly string[]): Promise<unknown> | void;
  /** Leaves what a process leaves that crashes during an upload. */
  abandonUpload(key: string): Promise<unknown> | void;
  countPartialUploads(): Promise<number> | number;
}

export function openStore(
  t: TestContext,
  config: ObjectStoreConfig,
  options: WorkerStoreOptions = {},
): TestStore<WorkerObjectStore> {
  const port = new WorkerObjectStore(config, options);
  t.after(() => port.close());
  return new TestStore(port);
}

export function realFiles(t: TestContext): LocalFiles {
  const directory = temporaryDirectory('store-files');
  t.after(directory.remove);
  let count = 0;
  return {
    createFile: (content) => {
      const path = join(directory.path, String(count++));
      writeFileSync(path, content);
      return { path, position: 0, lengthBytes: content.length };
    },
    readFile: (path) => readFileSync(path),
  };
}
