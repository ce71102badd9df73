/** Writes the files that describe a release: the SBOM, the third-party licenses and the checksums. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import manifest from '../../package.json' with { type: 'json' };
import { licenseTexts, uniqueComponents } from './components.ts';
import type { Artifact, Release } from './release.ts';

const CHECKSUMS = 'SHA256SUMS';
const LICENSES = 'THIRD-PARTY-LICENSES.txt';
const SBOM = `odradek-${manifest.version}.cdx.json`;

export function writeInventory(release: Release, artifacts: readonly Artifact[]): void {
  const write = (file: string, text: string): void => writeFileSync(join(release.directory, file), text);
  write(SBOM, `${JSON.stringify(cycloneDx(release, artifacts), null, 2)}\n`);
  write(LICENSES, licenseTexts(artifacts.flatMap(({ components }) => components)));
  const files = [...artifacts.map(({ file }) => file), SBOM, LICENSES].sort();
  write(CHECKSUMS, files.map((file) => `${sha256(release, file)}  ${file}\n`).join(''));
}

/**
 * Returns the names of the files that a build of this version wrote to `directory`. They come from the SBOM,
 * because users add their own files to the checksums.
 * @throws Error if the directory has the checksums or licenses of something else, such as another version
 */
export function releasedFiles(directory: string): string[] {
  if (!existsSync(join(directory, SBOM))) {
    for (const path of [join(directory, CHECKSUMS), join(directory, LICENSES)])
      if (existsSync(path))
        throw new Error(`${path} does not belong to release ${manifest.version}; move it or change --out`);
    return [];
  }
  const { components } = JSON.parse(readFileSync(join(directory, SBOM), 'utf8')) as {
    components: Record<'type' | 'name', string>[];
  };
  return [
    ...components.flatMap(({ type, name }) => (type === 'file' ? name : [])),
    SBOM,
    LICENSES,
    CHECKSUMS,
  ];
}

/** The release depends on its files, and each file on the third-party software in it. */
function cycloneDx(release: Release, artifacts: readonly Artifact[]): object {
  const { name, license } = manifest;
  const files = artifacts.map(({ file }) => ({
    type: 'file',
    'bom-ref': file,
    name: file,
    hashes: [{ alg: 'SHA-256', content: sha256(release, file) }],
  }));
  const libraries = uniqueComponents(artifacts.flatMap(({ components }) => components)).map((library) => ({
    type: 'library',
    'bom-ref': library.purl,
    name: library.name,
    version: library.version,
    purl: library.purl,
    licenses: library.license === undefined ? [] : [{ expression: library.license }],
  }));
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: {
      timestamp: release.date.toISOString(),
      component: {
        type: 'application',
        'bom-ref': name,
        name,
        version: release.version,
        licenses: [{ expression: license }],
      },
    },
    components: [...files, ...libraries],
    dependencies: [
      { ref: name, dependsOn: artifacts.map(({ file }) => file) },
      ...artifacts.map(({ file, components }) => ({
        ref: file,
        dependsOn: uniqueComponents(components).map(({ purl }) => purl),
      })),
    ],
  };
}

function sha256({ directory }: Release, file: string): string {
  return createHash('sha256')
    .update(readFileSync(join(directory, file)))
    .digest('hex');
}
