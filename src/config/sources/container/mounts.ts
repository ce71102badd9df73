/** The container's mount table. */
import { posix } from 'node:path';
import type { ProviderSources } from '../providers.ts';

const MOUNT_TABLE = '/proc/self/mountinfo';
/** Docker, Podman and containerd name the volume of a VOLUME instruction with 64 hexadecimal digits. */
const ANONYMOUS_SOURCE = /\/[0-9a-f]{64}(\/_data)?$/;

export interface Mount {
  readonly path: string;
  /** `root` and `anonymous` do not outlive `docker compose down`. */
  readonly kind: 'root' | 'anonymous' | 'named' | 'bind' | 'tmpfs';
}

export function readMounts({ kindOf, readFile }: ProviderSources): Mount[] {
  if (kindOf(MOUNT_TABLE) !== 'file') return [];
  const lines = readFile(MOUNT_TABLE).toString().trim().split('\n');
  return lines.map((line): Mount => {
    const [, , , source = '', escaped = ''] = line.split(' ');
    const path = escaped.replace(/\\(\d{3})/g, (_, octal: string) =>
      String.fromCharCode(Number.parseInt(octal, 8)),
    );
    if (path === '/') return { path, kind: 'root' };
    if (ANONYMOUS_SOURCE.test(source)) return { path, kind: 'anonymous' };
    if (source.endsWith('/_data')) return { path, kind: 'named' };
    return { path, kind: source === '/' && line.includes(' - tmpfs ') ? 'tmpfs' : 'bind' };
  });
}

/** Returns the mount that holds an absolute path. */
export function mountOf(mounts: readonly Mount[], path: string): Mount {
  if (path === '/') return { path, kind: 'root' };
  return mounts.findLast((mount) => mount.path === path) ?? mountOf(mounts, posix.dirname(path));
}

export function isPersistent({ kind }: Mount): boolean {
  return kind === 'named' || kind === 'bind';
}
