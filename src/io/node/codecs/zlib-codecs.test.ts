import assert from 'node:assert/strict';
import test from 'node:test';
import { gzipSync } from 'node:zlib';
import { gzipCodec } from './zlib-codecs.ts';

test('the header after the last complete gzip member does not count against the frame limit', () => {
  const member = gzipSync('x');
  const decompress = (members: number) => {
    const input = Buffer.concat([...Array.from({ length: members }, () => member), member.subarray(0, 10)]);
    return gzipCodec.decompressSync(input, 100, 3);
  };
  assert.throws(() => decompress(3), { reason: 'corrupt', output: Buffer.from('xxx') });
  assert.throws(() => decompress(4), { reason: 'limit-exceeded' });
});
