import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import { StreamProgress } from './stream-progress.ts';

function resumeAfter(sent: string, chunks: readonly string[]): string {
  const progress = new StreamProgress(
    {
      crc32c: (buffer, start, end, seed = 0) =>
        start === end ? seed : crc32(buffer.subarray(start, end), seed),
    },
    { sizeBytes: sent.length, crc: crc32(sent) },
  );
  const rest = chunks.map((chunk) => progress.advance(Buffer.from(chunk)));
  progress.end();
  return Buffer.concat(rest).toString();
}

test('a stream resumes at any byte, unless what was sent has changed', () => {
  for (let i = 0; i <= 6; i++)
    assert.equal(resumeAfter('abcdef'.slice(0, i), ['ab', 'cde', 'f']), 'abcdef'.slice(i));
  for (const chunks of [['ax', 'cd'], ['abx'], ['ab'], []])
    assert.throws(() => resumeAfter('abc', chunks), { code: 'WORKER_FAILED' });
});
