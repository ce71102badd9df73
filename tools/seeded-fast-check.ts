// Replaces `fast-check` in test processes so that all property tests use the same fixed seed.
import fc from 'fast-check';
import { SEED } from '../test/harness/rounds.ts';

fc.configureGlobal({ seed: SEED });

export * from 'fast-check';
/* oxlint-disable import/no-default-export -- mirrors the default export of fast-check */
export default fc;
