import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runTranscript } from './testing/transcript-runner.ts';

const TRANSCRIPTS_DIR = new URL('../../testdata/raft/', import.meta.url);

/**
 * The transitions in `role-states.ts` that are visible between events. Every role can become unattached or
 * follower, because it must move to any higher epoch that it learns of.
 */
const TRANSITIONS = [
  ...['unattached', 'prospective', 'candidate', 'leader', 'resigned', 'follower'].flatMap((from) => [
    `${from} to unattached`,
    `${from} to follower`,
  ]),
  'unattached to prospective',
  'prospective to candidate',
  'prospective to prospective',
  'candidate to leader',
  'candidate to prospective',
  'follower to prospective',
  'leader to resigned',
  // Passes through unattached within a single event.
  'resigned to prospective',
];

for (const file of readdirSync(TRANSCRIPTS_DIR)) {
  test(`the machine's output matches testdata/raft/${file} (update it with npm run raft-transcripts)`, () => {
    const text = readFileSync(new URL(file, TRANSCRIPTS_DIR), 'utf8');
    assert.equal(runTranscript(text), text);
  });
}

test('the transcripts cover every role transition', () => {
  const covered = new Set<string>();
  for (const file of readdirSync(TRANSCRIPTS_DIR)) {
    let role = '';
    let isStart = false;
    for (const line of readFileSync(new URL(file, TRANSCRIPTS_DIR), 'utf8').split('\n')) {
      if (line.startsWith('> ')) isStart = line.startsWith('> start');
      const next = /^ {2}= (\w+)/.exec(line)?.[1];
      if (next === undefined) continue;
      if (!isStart) covered.add(`${role} to ${next}`);
      role = next;
    }
  }
  assert.deepEqual(
    TRANSITIONS.filter((transition) => !covered.has(transition)),
    [],
  );
});
