/** Selects records by time, key, text and CEL expression. All of the given conditions must hold. */
import type { RecordCursor } from '../../records/record-cursor.ts';
import type { TopicCodec } from '../codec/topic-codec.ts';
import { TopicDataError } from '../topic-data-error.ts';
import { type Condition, decodeParts, throwIfRegistryFailed, type Verdict } from './condition.ts';
import { type DecodedParts, Expression, type FilterRecord, Undecided, Variables } from './expression.ts';
import { KeyCondition } from './key-condition.ts';
import { type MatchMode, Pattern } from './pattern.ts';
import { type Scope, TextCondition } from './text-condition.ts';
import { typeNameOf } from './values.ts';

export interface FilterQuery {
  readonly filter?: string | undefined;
  readonly key?: string | undefined;
  readonly q?: string | undefined;
  readonly match?: MatchMode | undefined;
  readonly in?: readonly Scope[] | undefined;
  /** Milliseconds since the epoch, as decimal strings. `until` is exclusive. */
  readonly since?: string | undefined;
  readonly until?: string | undefined;
}

/**
 * Returns null if the query selects every record.
 * @throws TopicDataError if the query is invalid
 */
export function filterOf(query: FilterQuery, codec: TopicCodec): RecordFilter | null {
  const { filter, key, q, since, until } = query;
  return (filter ?? key ?? q ?? since ?? until) === undefined ? null : new RecordFilter(query, codec);
}

export class RecordFilter {
  readonly #conditions: Condition[] = [];
  readonly #sinceMs: number;
  readonly #untilMs: number;
  #isUndecoded = false;

  constructor(query: FilterQuery, codec: TopicCodec) {
    const { filter, key, q, match = 'substring' } = query;
    this.#sinceMs = Number(query.since ?? Number.NEGATIVE_INFINITY);
    this.#untilMs = Number(query.until ?? Number.POSITIVE_INFINITY);
    if (this.#sinceMs > this.#untilMs)
      throw new TopicDataError('invalid', 'INVALID_REQUEST', 'The time range ends before it starts');
    if (key !== undefined) this.#conditions.push(new KeyCondition(key, codec));
    if (q !== undefined)
      this.#conditions.push(new TextCondition(new Pattern(q, match), query.in ?? [], codec));
    if (filter !== undefined)
      this.#conditions.push(this.#conditionOf(new Expression(filter, 'filter'), codec));
  }

  /** Returns false only if `test` would. The records of one buffer must be passed in order. */
  isCandidate(record: RecordCursor, timestampMs: number): boolean {
    if (!this.#isInRange(timestampMs)) return false;
    for (const condition of this.#conditions) if (!condition.isCandidate(record)) return false;
    return true;
  }

  /**
   * Returns a promise only if a schema must be fetched.
   * @throws RegistryError if the registry is unavailable
   */
  test(record: FilterRecord): Verdict | Promise<Verdict> {
    this.#isUndecoded = false;
    return this.#testFrom(0, record, this.#isInRange(record.timestampMs));
  }

  /** Whether the record last tested could not be decoded, even if it matched. */
  get isUndecoded(): boolean {
    return this.#isUndecoded;
  }

  /** As with CEL's `&&`, a false condition outweighs an undecided one. */
  #testFrom(index: number, record: FilterRecord, earlier: Verdict): Verdict | Promise<Verdict> {
    const condition = this.#conditions[index];
    if (condition === undefined || earlier === false) return earlier;
    const proceed = (decoded: DecodedParts): Verdict | Promise<Verdict> => {
      throwIfRegistryFailed(decoded);
      this.#isUndecoded ||= Boolean(decoded.key?.failure ?? decoded.value?.failure);
      const verdict = condition.test(record, decoded);
      return this.#testFrom(index + 1, record, verdict === true ? earlier : verdict);
    };
    const decoded =
      condition.decodeDirectly?.(record) ?? decodeParts(condition.codec, record, condition.parts);
    return decoded instanceof Promise ? decoded.then(proceed) : proceed(decoded);
  }

  #isInRange(timestampMs: number): boolean {
    return timestampMs >= this.#sinceMs && timestampMs < this.#untilMs;
  }

  #conditionOf(expression: Expression, codec: TopicCodec): Condition {
    return {
      codec: codec.withLogicalTypes(),
      parts: expression.parts,
      decodeDirectly: (record) =>
        codec.formatOf('value') === 'auto' ? expression.decodeMembers(record) : null,
      // Bytes cannot tell a record that does not match from one that lacks the field.
      isCandidate: () => true,
      test: (record, decoded) => {
        const result = expression.evaluate(new Variables(record, decoded, false));
        if (result instanceof Undecided) return result;
        if (typeof result !== 'boolean')
          return new Undecided(
            result === null ? 'missing-field' : 'filter-error',
            `Expected a condition, but got ${typeNameOf(result)}`,
          );
        return result;
      },
    };
  }
}
