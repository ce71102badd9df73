/** Which stages of a soak have passed, kept in a file so that an interrupted soak resumes. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** A soak of one version of the code with one seed. */
export interface Progress {
  readonly version: string;
  readonly seed: number;
  readonly passed: readonly string[];
}

/** The saved progress if it is of this version and, where one is given, of this seed. */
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
