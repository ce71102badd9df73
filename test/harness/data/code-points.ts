import * as fc from 'fast-check';

const SURROGATES = { first: 0xd800, count: 0x800 } as const;

/**
 * Generates any code point except surrogates, for use as the `unit` of `fc.string`. Replaces fast-check's
 * `binary` unit, which takes over a second to build a map of all of Unicode.
 */
export const codePoint: fc.Arbitrary<string> = fc
  .oneof(
    { weight: 1, arbitrary: fc.integer({ min: 0, max: 0x7f }) },
    { weight: 3, arbitrary: fc.integer({ min: 0, max: 0x10ffff - SURROGATES.count }) },
  )
  .map((rank) => String.fromCodePoint(rank < SURROGATES.first ? rank : rank + SURROGATES.count));
