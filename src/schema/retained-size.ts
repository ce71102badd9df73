/** Estimates the memory of a parsed schema, for caches that are bounded in bytes. */
import type { SchemaSource } from './format.ts';

/** Covers the built-in files that a Protobuf schema imports, or a JSON Schema's validator instance. */
const BASE_BYTES = 320 * 1024;
/** The densest schemas, such as a list of Protobuf maps, retain just over 200 bytes per character. */
const BYTES_PER_CHARACTER = 240;

/** Returns a high estimate of the heap that the schema retains once it has encoded and decoded values. */
export function retainedBytes({ text, dependencies }: SchemaSource): number {
  let length = text.length;
  for (const dependency of dependencies.values()) length += dependency.length;
  return BASE_BYTES + BYTES_PER_CHARACTER * length;
}
