/** Persists which soak stages have passed, so that an interrupted run can resume. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** The progress of a soak run for one code version and seed. */
export interface Progress {
  readonly version: string;
  readonly seed: number;
  readonly passed: readonly string[];
}

/** Returns the saved progress if it matches the version and, if given, the seed. */
export function loadProgress(path: string, version: string, seed: number | undefined): Progress | null {
  if (!existsSync(path)) return null;
  const saved = JSON.parse(readFileSync(path, 'utf8')) as Progress;
  return saved.version === version && saved.seed === (seed ?? saved.seed) ? saved : null;
}

/** Replaces the file atomically. */
export function saveProgress(path: string, progress: Progress): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.tmp`, `${JSON.stringify(progress, null, 2)}\n`);
  renameSync(`${path}.tmp`, path);
}
