/** Estimates the memory of a parsed schema, for caches that are bounded in bytes. */
import type { SchemaSource } from './format.ts';

/** Covers the built-in files that a Protobuf schema imports, or a JSON Schema's validator instance. */
const BASE_BYTES = 320 * 1024;
/** The densest schemas, such as a list of Protobuf maps, retain just over 200 bytes per character. */
const BYTES_PER_CHARACTER = 240;
/** A large repetition count lets a short pattern use all the RE2 instructions of a JSON Schema. */
const REPETITION_BYTES = 3 * 1024 * 1024;
const LARGE_REPETITION = /\{(?:\d+,)?\d{2,},?\}/;

/** Returns a high estimate of the heap that the schema retains once it has encoded and decoded values. */
export function retainedBytes({ text, dependencies }: SchemaSource): number {
  const texts = [text, ...dependencies.values()];
  const length = texts.reduce((sum, part) => sum + part.length, 0);
  const patternBytes = texts.some((part) => LARGE_REPETITION.test(part)) ? REPETITION_BYTES : 0;
  return BASE_BYTES + BYTES_PER_CHARACTER * length + patternBytes;
}
