/** Builds packages/python into a wheel per architecture, and one without an executable for other systems. */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../tidy/source.ts';
import { type PackedExecutable, packedExecutables } from './packed-executable.ts';
import type { Arch, Artifact, Release } from './release.ts';
import { type Files, readFiles, writeZip, zipEntries } from './zip.ts';

/** Node's official binaries require glibc 2.28. */
const PLATFORM_TAGS: Readonly<Record<Arch, string>> = {
  x64: 'manylinux_2_28_x86_64',
  arm64: 'manylinux_2_28_aarch64',
};
const EXECUTABLE_PATH = 'odradek/bin/odradek';
const ENTRY_POINTS = `[console_scripts]
odradek = odradek.__main__:main

[pytest11]
odradek = odradek.pytest_plugin
`;

export async function buildWheels(release: Release): Promise<Artifact[]> {
  const executables = [...(await packedExecutables(release)), null];
  return await Promise.all(executables.map((executable) => buildWheel(release, executable)));
}

async function buildWheel(release: Release, executable: PackedExecutable | null): Promise<Artifact> {
  const tag = `py3-none-${executable === null ? 'any' : PLATFORM_TAGS[executable.arch]}`;
  const info = `odradek-${release.version}.dist-info`;
  const files: Files = {
    ...readFiles(join(ROOT, 'packages/python/src'), 'odradek/*.{py,typed}'),
    [`${info}/METADATA`]: metadata(release.version),
    [`${info}/WHEEL`]: `Wheel-Version: 1.0\nGenerator: odradek\nRoot-Is-Purelib: ${executable === null}\nTag: ${tag}\n`,
    [`${info}/entry_points.txt`]: ENTRY_POINTS,
    [`${info}/licenses/LICENSE`]: executable?.licenses ?? readFileSync(join(ROOT, 'LICENSE')),
  };
  const entries = zipEntries(files);
  const record = Object.entries(files).map(([path, content]) =>
    recordLine(path, hash('sha256', content, 'buffer'), Buffer.byteLength(content)),
  );
  if (executable !== null) {
    entries.unshift({ path: EXECUTABLE_PATH, gzip: executable.gzip, isExecutable: true });
    record.unshift(recordLine(EXECUTABLE_PATH, executable.sha256, executable.sizeBytes));
  }
  entries.push(...zipEntries({ [`${info}/RECORD`]: `${record.join('')}${info}/RECORD,,\n` }));
  const file = `odradek-${release.version}-${tag}.whl`;
  await writeZip(release, file, entries);
  return { file, components: executable?.components ?? [] };
}

function metadata(version: string): string {
  return `Metadata-Version: 2.4
Name: odradek
Version: ${version}
Summary: A temporary Kafka-compatible broker for tests, with a pytest fixture
License-Expression: Apache-2.0
License-File: LICENSE
Requires-Python: >=3.15
Classifier: Framework :: Pytest
Classifier: Typing :: Typed
`;
}

function recordLine(path: string, sha256: Buffer, sizeBytes: number): string {
  return `${path},sha256=${sha256.toString('base64url')},${sizeBytes}\n`;
}
