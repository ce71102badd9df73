import assert from 'node:assert/strict';
import type test from 'node:test';
import type { Disk, DiskError, DiskFile } from '../../../src/io/disk.ts';
import { awaitCallback, type ConformanceEnv } from './conformance-env.ts';

/** A `Disk` implementation under test. */
export interface DiskEnv extends ConformanceEnv {
  readonly disk: Disk;
  /** An empty directory for this test. */
  readonly root: string;
  /**
   * A second `Disk` on the same files, as another broker in this process would have. For the virtual disk,
   * this is `disk` itself.
   */
  readonly otherDisk: Disk;
  /**
   * Makes the next `times` calls of an operation fail with `code`. `rollback` is the truncation that undoes a
   * failed append.
   */
  fail(operation: 'append' | 'rollback' | 'flush', code: string, times: number): void;
  /**
   * Evicts a flushed file from the page cache. Returns false if eviction is unsupported or cannot be
   * observed.
   */
  evict(path: string): boolean;
  /** Returns the number of open file descriptors, or null if the implementation does not use any. */
  openDescriptors(): number | null;
  /** Closes the disk and removes its files. */
  end(): Promise<void>;
}

export interface DiskEnvOptions {
  readonly maxDescriptors?: number;
  readonly maxLeaseAgeMs?: number;
  /** Makes most writes complete only partially. */
  readonly shortWrites?: boolean;
  /** Capacity of the file system. */
  readonly capacityBytes?: number;
}

/** Creates a disk under test, or returns the reason why it is unavailable on this machine. */
export type DiskFactory = (options?: DiskEnvOptions) => DiskEnv | string;

/** Runs `body` against a new disk, or skips the test if the disk is unavailable. */
export async function withDisk(
  context: test.TestContext,
  factory: DiskFactory,
  options: DiskEnvOptions,
  body: (env: DiskEnv) => Promise<void> | void,
): Promise<void> {
  const env = factory(options);
  if (typeof env === 'string') {
    context.skip(env);
    return;
  }
  try {
    await body(env);
  } finally {
    await env.end();
  }
}

/** Appends and waits for completion. Returns the error code, or null on success. */
export async function append(env: DiskEnv, file: DiskFile, ...parts: Buffer[]): Promise<string | null> {
  const error = await awaitCallback<DiskError | null>(env, (done) => file.append(parts, done));
  return error?.code ?? null;
}

/** Reads the entire content of an open file. */
export function contentOf(file: DiskFile): Buffer {
  const content = Buffer.alloc(file.sizeBytes);
  let position = 0;
  while (position < content.length) {
    const read = file.read(position, content, position, content.length - position);
    assert.ok(read > 0, 'the file is shorter than its reported size');
    position += read;
  }
  return content;
}
