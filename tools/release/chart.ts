/** Builds the Helm chart archive. Its `appVersion` is the default image tag. */
import { copyFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { ROOT } from '../tidy/source.ts';
import type { Artifact, Release } from './release.ts';
import { writeTarball } from './tarball.ts';

export async function buildChart(release: Release): Promise<Artifact[]> {
  const { version } = release;
  const directory = join(release.workDirectory, 'chart/odradek');
  cpSync(join(ROOT, 'deploy/helm/odradek'), directory, { recursive: true });
  copyFileSync(join(ROOT, 'LICENSE'), join(directory, 'LICENSE'));
  const metadataPath = join(directory, 'Chart.yaml');
  const metadata = parse(readFileSync(metadataPath, 'utf8')) as object;
  writeFileSync(metadataPath, stringify({ ...metadata, version, appVersion: version }));
  // Helm's usual file name would be that of the npm tarball.
  const file = `odradek-chart-${version}.tgz`;
  await writeTarball(release, directory, join(release.directory, file));
  return [{ file, components: [] }];
}
