// Stands in for `fast-check` in test processes, so that no property test draws a seed of its own.
import fc from 'fast-check';
import { SEED } from '../test/harness/rounds.ts';

fc.configureGlobal({ seed: SEED });

export * from 'fast-check';
/* oxlint-disable import/no-default-export -- the library has one */
/** The library, with the seed set. */
export default fc;
