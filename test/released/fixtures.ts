/** Fixtures from released versions. `testdata/released/` has one directory per on-disk format. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import type { ExitMode } from './write-directories.ts';

const DIRECTORY = join(ROOT_DIRECTORY, 'testdata/released');
const MAX_UNPACKED_BYTES = 256 * 1024 * 1024;
/** Brotli's largest standard window (16 MB), so that data repeated across logs is compressed only once. */
const WINDOW_BITS = 24;

/**
 * Identifies an archive: the data of a single node that was stopped or killed, of a three-node cluster, of a
 * node with share groups, streams groups and schemas, or of one with workers, a store and a mirror.
 */
export type Archive = ExitMode | 'cluster' | 'services' | 'features';

/** The released version that represents an on-disk format. */
export interface ReleasedFormat {
  /** Incremented by each release that stores something new. */
  readonly format: number;
  /** The full 40-digit commit hash. */
  readonly commit: string;
}

/** All formats, oldest first. */
export const FORMATS: readonly ReleasedFormat[] = JSON.parse(
  readFileSync(join(DIRECTORY, 'formats.json'), 'utf8'),
);

/** The last release. Programs that follow its manual keep working. */
export const LAST_RELEASE = FORMATS.at(-1) as ReleasedFormat;

export function fixturePath(format: number, name: string): string {
  return join(DIRECTORY, `format-${format}`, name);
}

/** Reads a JSON fixture without validating that it is a `T`. */
export function readFixture<T>(format: number, name: string): T {
  return JSON.parse(readFileSync(fixturePath(format, name), 'utf8')) as T;
}

/** Writes a JSON fixture, with each innermost array on one line. */
export function writeFixture(format: number, name: string, content: unknown): void {
  const text = JSON.stringify(content, null, 1).replaceAll(/\[[^[\]{}]*\]/g, (array) =>
    array.replaceAll(/\n\s*/g, ''),
  );
  mkdirSync(join(fixturePath(format, name), '..'), { recursive: true });
  writeFileSync(fixturePath(format, name), `${text}\n`);
}

/** Archives the log directories under `root` together with the content that clients read from them. */
export function archiveDirectories(format: number, name: Archive, root: string, content: unknown): void {
  const options = ['--sparse', '--sort=name', '--owner=0', '--group=0', '--numeric-owner'];
  const disposable = ['--exclude=.odradek-reserve', '--exclude=*.remote-cache'];
  const archive = execFileSync('tar', [...options, ...disposable, '-cf', '-', '.'], {
    cwd: root,
    maxBuffer: MAX_UNPACKED_BYTES,
  });
  const params = {
    [constants.BROTLI_PARAM_QUALITY]: constants.BROTLI_MAX_QUALITY,
    [constants.BROTLI_PARAM_LGWIN]: WINDOW_BITS,
    [constants.BROTLI_PARAM_SIZE_HINT]: archive.length,
  };
  writeFixture(format, `${name}.json`, content);
  writeFileSync(fixturePath(format, `${name}.tar.br`), brotliCompressSync(archive, { params }));
}

/**
 * Extracts archived log directories into `root` and returns the content that clients read from the released
 * version.
 */
export function unpackDirectories<T>(format: number, name: Archive, root: string): T {
  const input = brotliDecompressSync(readFileSync(fixturePath(format, `${name}.tar.br`)));
  execFileSync('tar', ['-xf', '-'], { cwd: root, input });
  return readFixture(format, `${name}.json`);
}
