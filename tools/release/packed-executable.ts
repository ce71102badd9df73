/** The compressed executables that the wheels, the jar and the Go module contain. */
import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { Arch, Component, Release } from './release.ts';

export interface PackedExecutable {
  readonly arch: Arch;
  readonly gzip: Buffer<ArrayBuffer>;
  /** Of the uncompressed file, like `sizeBytes`. */
  readonly sha256: Buffer;
  readonly sizeBytes: number;
  /** glibc's dynamic loader. The packages check for it to explain why they cannot run on musl. */
  readonly loader: string;
  readonly licenses: Buffer;
  readonly components: readonly Component[];
}

const LOADERS: Readonly<Record<Arch, string>> = {
  x64: '/lib64/ld-linux-x86-64.so.2',
  arm64: '/lib/ld-linux-aarch64.so.1',
};

const cache = new WeakMap<Release, Promise<PackedExecutable[]>>();

/** Compresses the executable of each architecture, once per release. */
export function packedExecutables(release: Release): Promise<PackedExecutable[]> {
  const packed = cache.get(release) ?? Promise.all(release.archs.map((arch) => pack(release, arch)));
  cache.set(release, packed);
  return packed;
}

async function pack(release: Release, arch: Arch): Promise<PackedExecutable> {
  const { path, licensesPath, components } = await release.executable(arch);
  const content = await readFile(path);
  return {
    arch,
    gzip: await promisify(gzip)(content, { level: release.compressionLevel }),
    sha256: hash('sha256', content, 'buffer'),
    sizeBytes: content.length,
    loader: LOADERS[arch],
    licenses: await readFile(licensesPath),
    components,
  };
}
