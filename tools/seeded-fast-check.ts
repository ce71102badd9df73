// Replaces `fast-check` in test processes so that all property tests use the same fixed seed.
import * as fc from 'fast-check';
import { SEED } from '../test/harness/rounds.ts';

fc.configureGlobal({ seed: SEED });

export * from 'fast-check';
