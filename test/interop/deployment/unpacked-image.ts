/** Unpacks the release's image archive with third-party tools, which verify its format and digests. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { ImageConfig } from '../../../tools/release/image/dockerfile.ts';
import { releaseArtifact } from '../../harness/release.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

const TIMEOUT = { timeoutMs: 120_000 };

export interface UnpackedImage {
  readonly root: string;
  readonly config: ImageConfig;
}

export function imageArchive(arch: string = process.arch): Promise<string> {
  return releaseArtifact('image', new RegExp(`-image-${arch}\\.tar$`), arch);
}

/** The files are removed when the process exits. */
export async function unpackImage(arch?: string): Promise<UnpackedImage> {
  const { path, remove } = temporaryDirectory('image');
  process.once('exit', remove);
  const [layout, root] = [join(path, 'layout:image'), join(path, 'root')];
  await run('skopeo', ['copy', `oci-archive:${await imageArchive(arch)}`, `oci:${layout}`], TIMEOUT);
  await run('umoci', ['raw', 'unpack', '--image', layout, root], TIMEOUT);
  const { stdout } = await run('skopeo', ['inspect', '--config', '--raw', `oci:${layout}`], TIMEOUT);
  return { root, config: (JSON.parse(stdout) as UnpackedImage).config };
}

/**
 * Returns the command prefix that assumes a `USER[:GROUP]` as Docker does: an unknown user gets group 0, and
 * supplementary groups apply only if no group is given.
 */
export function asUser({ root }: UnpackedImage, spec: string): string[] {
  const rows = (file: string): string[][] =>
    readFileSync(join(root, 'etc', file), 'utf8')
      .split('\n')
      .map((line) => line.split(':'));
  const [user = '', group] = spec.split(':');
  const [name = user, , uid = user, gid = '0', , home = '/'] =
    rows('passwd').find((row) => row[0] === user || row[2] === user) ?? [];
  const memberships = rows('group').filter((row) => group === undefined && row[3]?.split(',').includes(name));
  const groups = [group ?? gid, ...memberships.map((row) => row[2])];
  const ids = [`--reuid=${uid}`, `--regid=${groups[0]}`, `--groups=${groups.join()}`];
  return ['/usr/bin/setpriv', ...ids, '/usr/bin/env', '-i', `HOME=${home}`];
}
