import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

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
