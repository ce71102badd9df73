import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../test/harness/temporary.ts';
import { cgroupV2LimitBytes } from './memory-limits.ts';

test('the lowest limit in the cgroup v2 hierarchy applies', (t) => {
  const root = temporaryDirectory('cgroup');
  t.after(() => root.remove());
  const limitAfter = (directory: string, file: string, line: string): number => {
    mkdirSync(`${root.path}/${directory}`, { recursive: true });
    writeFileSync(`${root.path}/${directory}/${file}`, `${line}\n`);
    return cgroupV2LimitBytes(root.path);
  };
  assert.equal(limitAfter('proc/self', 'cgroup', '0::/slice/unit'), Number.POSITIVE_INFINITY);
  assert.equal(limitAfter('sys/fs/cgroup/slice/unit', 'memory.max', 'max'), Number.POSITIVE_INFINITY);
  assert.equal(limitAfter('sys/fs/cgroup/slice', 'memory.max', '3000'), 3000);
  assert.equal(limitAfter('sys/fs/cgroup/slice/unit', 'memory.max', '2000'), 2000);
  assert.equal(limitAfter('sys/fs/cgroup', 'memory.max', '1000'), 1000);
});

test('the heap limit does not exceed --max-old-space-size', () => {
  const script = 'String(require(process.argv[1]).processMemoryLimits.heapBytes())';
  const args = ['--max-old-space-size=64', '-p', script, `${import.meta.dirname}/memory-limits.ts`];
  assert.equal(Number(execFileSync(process.execPath, args, { encoding: 'utf8' })), 64 << 20);
});

test('a process decompresses what fits into its memory, and names memory otherwise', () => {
  const script = `
    process.constrainedMemory = () => 256 << 20;
    const member = zlib.gzipSync(Buffer.alloc(1 << 20));
    for (const count of [32, 60])
      require(process.argv[1]).decompress(1, Buffer.concat(Array(count).fill(member)), 256 << 20, (error) =>
        console.log(count + ' ' + (error?.message ?? 'ok')));`;
  const args = ['-e', script, `${import.meta.dirname}/compression.ts`];
  const lines = execFileSync(process.execPath, args, { encoding: 'utf8' }).trim().split('\n');
  assert.match(lines.sort().join(), /^32 ok,60 not enough memory/);
});
