import { basename, dirname } from 'node:path';
import { runTool } from './command.ts';
import type { Release } from './release.ts';

/** Archives a directory under its own name, without the builder's user, umask and file times. */
export async function writeTarball(release: Release, directory: string, output: string): Promise<void> {
  await runTool('tar', [
    '--create',
    `--file=${output}`,
    `--use-compress-program=gzip -n -${release.compressionLevel}`,
    '--sort=name',
    `--mtime=${release.date.toISOString()}`,
    '--owner=0',
    '--group=0',
    '--numeric-owner',
    '--mode=u=rwX,go=rX',
    `--directory=${dirname(directory)}`,
    basename(directory),
  ]);
}
