/**
 * What is kept of released versions under `testdata/released/`: one directory for each format of the data on
 * disk.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import type { Ending } from './writing.ts';

const DIRECTORY = join(ROOT_DIRECTORY, 'testdata/released');
const MAX_UNPACKED_BYTES = 256 * 1024 * 1024;
/** Brotli's largest common window, 16 MB: logs in several directories share their bytes. */
const WINDOW_BITS = 24;

/** A single node that was stopped or killed, or three nodes. */
export type Archive = Ending | 'cluster';

/** A released version that stands for a format. */
export interface ReleasedFormat {
  /** Counts changes after which a former version cannot read the data. */
  readonly format: number;
  /** All 40 digits. */
  readonly commit: string;
}

/** The table of formats, oldest first. */
export const FORMATS: readonly ReleasedFormat[] = JSON.parse(
  readFileSync(join(DIRECTORY, 'formats.json'), 'utf8'),
);

/** Path of something that is kept of a format. */
export function keptFile(format: number, name: string): string {
  return join(DIRECTORY, `format-${format}`, name);
}

/** Reads a JSON file that is kept of a format; the caller says what it holds. */
export function readKept<T>(format: number, name: string): T {
  return JSON.parse(readFileSync(keptFile(format, name), 'utf8')) as T;
}

/** Writes a JSON file that is kept of a format. Innermost arrays stand on one line. */
export function keep(format: number, name: string, content: unknown): void {
  const text = JSON.stringify(content, null, 1).replaceAll(/\[[^[\]{}]*\]/g, (array) =>
    array.replaceAll(/\n\s*/g, ''),
  );
  mkdirSync(join(keptFile(format, name), '..'), { recursive: true });
  writeFileSync(keptFile(format, name), `${text}\n`);
}

/** Keeps log directories below `root`, and what clients read there. */
export function keepDirectories(format: number, name: Archive, root: string, content: unknown): void {
  const options = ['--sparse', '--sort=name', '--owner=0', '--group=0', '--numeric-owner'];
  const archive = execFileSync('tar', [...options, '-cf', '-', '.'], {
    cwd: root,
    maxBuffer: MAX_UNPACKED_BYTES,
  });
  const params = {
    [constants.BROTLI_PARAM_QUALITY]: constants.BROTLI_MAX_QUALITY,
    [constants.BROTLI_PARAM_LGWIN]: WINDOW_BITS,
    [constants.BROTLI_PARAM_SIZE_HINT]: archive.length,
  };
  keep(format, `${name}.json`, content);
  writeFileSync(keptFile(format, `${name}.tar.br`), brotliCompressSync(archive, { params }));
}

/** Puts kept log directories below `root`. @returns what clients of the released version read there. */
export function unpackDirectories<T>(format: number, name: Archive, root: string): T {
  const input = brotliDecompressSync(readFileSync(keptFile(format, `${name}.tar.br`)));
  execFileSync('tar', ['-xf', '-'], { cwd: root, input });
  return readKept(format, `${name}.json`);
}
