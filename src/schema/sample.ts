/** Bounds the generation of a sample value, whose size can be exponential in that of its schema. */
import { invalidValue, MAX_SCHEMA_DEPTH } from './format.ts';

/** Optional values are omitted beyond this depth and this number of values. */
const MAX_OPTIONAL_DEPTH = 8;
const MAX_OPTIONAL_VALUES = 500;
const MAX_VALUES = 5_000;
export const MAX_SAMPLE_LENGTH = 64 * 1024;

export class SampleWalk<Type> {
  readonly #path: Type[] = [];
  #values = 0;

  /** Whether to include an optional value of this type. A recursive one is never included. */
  wants(type: Type): boolean {
    return (
      this.#values < MAX_OPTIONAL_VALUES &&
      this.#path.length < MAX_OPTIONAL_DEPTH &&
      !this.#path.includes(type)
    );
  }

  /** @throws SchemaError `VALUE_INVALID` if the sample is too large */
  visit(type: Type, print: () => string): string {
    const json = this.#path.push(type) <= MAX_SCHEMA_DEPTH && ++this.#values <= MAX_VALUES ? print() : null;
    if (json === null || json.length > MAX_SAMPLE_LENGTH)
      throw invalidValue('The schema has no small sample');
    this.#path.pop();
    return json;
  }
}
