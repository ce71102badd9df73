/** Writes the files that describe a release: the SBOM, the third-party licenses and the checksums. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import manifest from '../../package.json' with { type: 'json' };
import { licenseTexts, uniqueComponents } from './components.ts';
import type { Artifact, Release } from './release.ts';

const CHECKSUMS = 'SHA256SUMS';
const LICENSES = 'THIRD-PARTY-LICENSES.txt';

export function writeInventory(release: Release, artifacts: readonly Artifact[]): void {
  const write = (file: string, text: string): void => writeFileSync(join(release.directory, file), text);
  const sbom = `odradek-${release.version}.cdx.json`;
  write(sbom, `${JSON.stringify(cycloneDx(release, artifacts), null, 2)}\n`);
  write(LICENSES, licenseTexts(artifacts.flatMap(({ components }) => components)));
  const files = [...artifacts.map(({ file }) => file), sbom, LICENSES].sort();
  write(CHECKSUMS, files.map((file) => `${sha256(release, file)}  ${file}\n`).join(''));
}

/** Returns the names of the files that belong to the release in `directory`, if there is one. */
export function releasedFiles(directory: string): string[] {
  const path = join(directory, CHECKSUMS);
  if (!existsSync(path)) return [];
  const names = readFileSync(path, 'utf8').match(/(?<=^\w{64} {2}).+$/gm) ?? [];
  return names.some((name) => /^odradek-.*\.cdx\.json$/.test(name)) ? [...names, CHECKSUMS] : [];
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
