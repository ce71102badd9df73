import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../../test/harness/temporary.ts';
import { cgroupCores, cgroupMemoryBytes } from './cgroup-limits.ts';

const NONE = Number.POSITIVE_INFINITY;

/** Returns a function that writes a file, and then reads the memory and CPU limits. */
function hierarchy(t: TestContext): (file: string, content: string) => number[] {
  const root = temporaryDirectory('cgroup');
  t.after(root.remove);
  return (file, content) => {
    const path = file.startsWith('/') ? root.path + file : `${root.path}/sys/fs/cgroup/${file}`;
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `${content}\n`);
    return [cgroupMemoryBytes(root.path), cgroupCores(root.path)];
  };
}

test('the lowest limits in the cgroup v2 hierarchy apply', (t) => {
  const write = hierarchy(t);
  assert.deepEqual(write('/proc/self/cgroup', '0::/slice/unit'), [NONE, NONE]);
  assert.deepEqual(write('slice/unit/memory.max', 'max'), [NONE, NONE]);
  assert.deepEqual(write('slice/unit/cpu.max', 'max 100000'), [NONE, NONE]);
  assert.deepEqual(write('slice/memory.max', '3000'), [3000, NONE]);
  assert.deepEqual(write('slice/unit/memory.max', '2000'), [2000, NONE]);
  assert.deepEqual(write('memory.max', '1000'), [1000, NONE]);
  assert.deepEqual(write('slice/cpu.max', '150000 100000'), [1000, 1.5]);
});

test('the lowest limits in the cgroup v1 hierarchies apply', (t) => {
  const write = hierarchy(t);
  write('/proc/self/cgroup', '5:cpuset:/other\n4:memory:/task/node\n3:cpu,cpuacct:/job/node\n0::/');
  write('memory/task/node/memory.limit_in_bytes', '9223372036854771712');
  write('cpu/job/node/cpu.cfs_quota_us', '-1');
  write('cpu/job/node/cpu.cfs_period_us', '100000');
  assert.deepEqual(write('memory/task/memory.limit_in_bytes', '3000'), [3000, NONE]);
  write('cpu/job/cpu.cfs_period_us', '50000');
  assert.deepEqual(write('cpu/job/cpu.cfs_quota_us', '200000'), [3000, 4]);
  // A container sees its own cgroup at the mount point.
  write('cpu/cpu.cfs_period_us', '100000');
  assert.deepEqual(write('cpu/cpu.cfs_quota_us', '200000'), [3000, 2]);
});
