/** Builds the container image without a container engine or a base image. */
import { chmodSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import manifest from '../../package.json' with { type: 'json' };
import { ROOT } from '../tidy/source.ts';
import { runTool } from './command.ts';
import { licenseTexts } from './components.ts';
import { extractDebian } from './image/debian.ts';
import { imageConfig } from './image/dockerfile.ts';
import { tarOptions, writeImageArchive } from './image/oci-archive.ts';
import type { Arch, Artifact, Release } from './release.ts';

const DEFINITION = join(ROOT, 'deploy/image');
/** Debian and OCI use the same names. */
const ARCHITECTURES = { x64: 'amd64', arm64: 'arm64' } as const;

export function buildImages(release: Release): Promise<Artifact[]> {
  return Promise.all(release.archs.map((arch) => buildImage(release, arch)));
}

async function buildImage(release: Release, arch: Arch): Promise<Artifact> {
  const work = join(release.workDirectory, `image-${arch}`);
  const root = join(work, 'root');
  mkdirSync(work, { recursive: true });
  const architecture = ARCHITECTURES[arch];
  const packages = readFileSync(join(DEFINITION, 'packages.txt'), 'utf8').match(/^[^#\s]+/gm) ?? [];
  const [debian, node, tarball] = await Promise.all([
    extractDebian(root, architecture, packages),
    release.nodeBinary(arch),
    release.npmTarball(),
  ]);
  copyFileSync(node.path, join(root, 'usr/local/bin/node'));
  chmodSync(join(root, 'usr/local/bin/node'), 0o755);
  writeFileSync(join(root, 'usr/local/LICENSE'), licenseTexts(node.components));

  // fakeroot passes the owners that the installer sets on to tar, so the build needs no privileges.
  const install = [process.execPath, join(DEFINITION, 'install.ts'), root, tarball.path, arch];
  await runTool('fakeroot', ['-s', 'owners', ...install], work);
  const layer = join(work, 'layer.tar');
  await runTool(
    'fakeroot',
    ['-i', 'owners', 'tar', ...tarOptions(release), '-cf', layer, '-C', root, '.'],
    work,
  );

  const config = {
    ...imageConfig(readFileSync(join(ROOT, 'Dockerfile'), 'utf8')),
    Labels: {
      'org.opencontainers.image.title': manifest.name,
      'org.opencontainers.image.description': manifest.description,
      'org.opencontainers.image.version': release.version,
    },
  };
  const file = `odradek-${release.version}-image-${arch}.tar`;
  await writeImageArchive(release, file, { name: manifest.name, architecture, config, layer });
  return { file, components: [...debian, ...node.components, ...tarball.components] };
}
