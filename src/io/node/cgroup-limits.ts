/** The lowest limits of the process's cgroup and its ancestors. Node.js reads only some of them. */
import { readFileSync } from 'node:fs';

/** @param root replaces the root of the file system */
export function cgroupMemoryBytes(root = ''): number {
  return lowestLimit(root, 'memory', (read) => Number(read('memory.max') || read('memory.limit_in_bytes')));
}

/** The CPU quota in cores, which may be fractional. */
export function cgroupCores(root = ''): number {
  return lowestLimit(root, 'cpu', (read) => {
    const [quota, period] = (
      read('cpu.max') || `${read('cpu.cfs_quota_us')} ${read('cpu.cfs_period_us')}`
    ).split(' ');
    return Number(quota) / Number(period);
  });
}

/** @param limitOf reads one cgroup's files. A result that is not positive means that it has no limit. */
function lowestLimit(
  root: string,
  controller: string,
  limitOf: (read: (file: string) => string) => number,
): number {
  let lowest = Number.POSITIVE_INFINITY;
  for (const [, controllers = '', path = ''] of readOrEmpty(`${root}/proc/self/cgroup`).matchAll(
    /^\d+:(.*?):(.*)$/gm,
  )) {
    // Version 2 has one hierarchy, which names no controller. Version 1 mounts each under its controller's
    // name.
    if (controllers !== '' && !controllers.split(',').includes(controller)) continue;
    let directory = `${root}/sys/fs/cgroup/${controllers === '' ? '' : controller}`;
    // In a container, the mount point is often the process's own cgroup, and the deeper paths do not exist.
    for (const name of path.split('/')) {
      directory += `/${name}`;
      const limit = limitOf((file) => readOrEmpty(`${directory}/${file}`).trim());
      if (limit > 0) lowest = Math.min(lowest, limit);
    }
  }
  return lowest;
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
