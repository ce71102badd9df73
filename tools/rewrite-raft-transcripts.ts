import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { runTranscript } from '../src/raft/testing/transcript-runner.ts';

/** Regenerates the expected output in the `testdata/raft/` transcripts. Review the diff before committing. */
const FOLDER = new URL('../testdata/raft/', import.meta.url);

for (const file of readdirSync(FOLDER)) {
  const path = new URL(file, FOLDER);
  writeFileSync(path, runTranscript(readFileSync(path, 'utf8')));
}
