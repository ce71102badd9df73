/** Evaluates the fields that a user has chosen as columns. */
import type { Part } from '../codec/formats.ts';
import type { TopicCodec } from '../codec/topic-codec.ts';
import { decodeParts } from './condition.ts';
import { type DecodedParts, Expression, type FilterRecord, Undecided, Variables } from './expression.ts';
import { printValue } from './values.ts';

/** Compact JSON, or the reason why the field has no value. */
export type Cell = string | Undecided;

export class Projection {
  readonly #codec: TopicCodec;
  readonly #fields: readonly Expression[];
  readonly #parts: readonly Part[];

  /** @throws TopicDataError `INVALID_FIELD` */
  constructor(fields: readonly string[], codec: TopicCodec) {
    this.#codec = codec.withLogicalTypes();
    this.#fields = fields.map((field) => new Expression(field, 'field'));
    this.#parts = this.#fields.flatMap(({ parts }) => parts);
  }

  /** Each cell is evaluated when it is taken, because it may be as large as the record. */
  async project(
    record: FilterRecord,
  ): Promise<{ readonly cells: Iterable<Cell>; readonly decoded: DecodedParts }> {
    const decoded = await decodeParts(this.#codec, record, this.#parts);
    return { cells: this.#cells(new Variables(record, decoded, true)), decoded };
  }

  *#cells(variables: Variables): Generator<Cell, void, void> {
    for (const field of this.#fields) {
      const value = field.evaluate(variables);
      yield value instanceof Undecided ? value : printValue(value);
    }
  }
}

/** Returns the content of a JSON string, and any other JSON unchanged. */
export function unquoted(json: string): string {
  return json.startsWith('"') ? (JSON.parse(json) as string) : json;
}
