import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { runTranscript } from '../src/raft/testing/transcript-runner.ts';

/** Regenerates the expected output in the `testdata/raft/` transcripts. Review the diff before committing. */
const TRANSCRIPT_DIRECTORY = new URL('../testdata/raft/', import.meta.url);

for (const file of readdirSync(TRANSCRIPT_DIRECTORY)) {
  const path = new URL(file, TRANSCRIPT_DIRECTORY);
  writeFileSync(path, runTranscript(readFileSync(path, 'utf8')));
}
