/** Writes ZIP archives from gzip data, so that all of them share one compression of each executable. */
import { globSync, readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { Zip, type ZipInputFile } from 'fflate';
import type { Release } from './release.ts';

export interface ZipEntry {
  readonly path: string;
  /** The content as compressed by `node:zlib`, which writes no optional header fields. */
  readonly gzip: Buffer<ArrayBuffer>;
  readonly isExecutable?: boolean;
}

const GZIP_HEADER_BYTES = 10;
/** The CRC-32, then the uncompressed size. */
const GZIP_TRAILER_BYTES = 8;
const METHOD_DEFLATE = 8;
const ORIGIN_UNIX = 3;

/** Small files by path. */
export type Files = Readonly<Record<string, string | Buffer>>;

/** Reads the files that match a glob pattern, keyed by their paths relative to `directory`. */
export function readFiles(directory: string, pattern: string): Files {
  const paths = globSync(pattern, { cwd: directory }).sort();
  return Object.fromEntries(paths.map((path) => [path, readFileSync(join(directory, path))]));
}

export function zipEntries(files: Files): ZipEntry[] {
  return Object.entries(files).map(([path, content]) => ({ path, gzip: gzipSync(content) }));
}

/** Writes an archive to the release directory. */
export async function writeZip(release: Release, file: string, entries: readonly ZipEntry[]): Promise<void> {
  const chunks: Uint8Array[] = [];
  const zip = new Zip((error, chunk) => {
    if (error !== null) throw error;
    chunks.push(chunk);
  });
  // ZIP stores local time. Parsing the UTC time as local makes the archive independent of the time zone.
  const mtime = new Date(release.date.toISOString().replace('Z', ''));
  for (const { path, gzip, isExecutable } of entries) {
    const trailer = gzip.subarray(-GZIP_TRAILER_BYTES);
    const entry: ZipInputFile = {
      filename: path,
      crc: trailer.readUInt32LE(0),
      size: trailer.readUInt32LE(4),
      compression: METHOD_DEFLATE,
      mtime,
      os: ORIGIN_UNIX,
      attrs: (isExecutable ? 0o100755 : 0o100644) << 16,
    };
    zip.add(entry);
    entry.ondata?.(null, gzip.subarray(GZIP_HEADER_BYTES, -GZIP_TRAILER_BYTES), true);
  }
  zip.end();
  await writeFile(join(release.directory, file), chunks);
}
