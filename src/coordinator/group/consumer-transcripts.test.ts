import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ConsumerScript } from './testing/consumer-script.ts';

const TRANSCRIPT_DIR = join(import.meta.dirname, '../../../testdata/consumer-groups');
/** If set, the transcripts are overwritten with the actual output, so that the diff can be reviewed. */
const REWRITE = process.env['ODRADEK_REWRITE'] === '1';

/**
 * Runs a transcript and returns it with the actual output. Leading `set name value` lines are settings, other
 * unindented lines are commands, and indented lines are output.
 */
function runTranscript(text: string): string {
  const settings: Record<string, number | boolean> = {};
  let script: ConsumerScript | null = null;
  const out: string[] = [];
  for (const line of text.split('\n')) {
    if (line.startsWith('  ')) continue;
    out.push(line);
    const [word, name = '', value = ''] = line.split(/\s+/);
    if (word === 'set') settings[name] = value === 'no' ? false : Number(value);
    else if (line !== '' && !line.startsWith('#')) {
      script ??= new ConsumerScript(settings);
      out.push(...script.run(line));
    }
  }
  return out.join('\n');
}

for (const name of readdirSync(TRANSCRIPT_DIR)
  .filter((file) => file.endsWith('.txt'))
  .sort()) {
  test(`consumer group transcript ${name} matches`, () => {
    const path = join(TRANSCRIPT_DIR, name);
    const text = readFileSync(path, 'utf8');
    const actual = runTranscript(text);
    if (REWRITE) writeFileSync(path, actual);
    assert.equal(actual, text);
  });
}
