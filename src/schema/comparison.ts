/** The limits and the message format that the Avro and JSON Schema compatibility checks share. */
import { Budget } from './budget.ts';
import { SchemaError } from './format.ts';

/** Maximum number of elements that one check compares. */
export const MAX_COMPARISON_STEPS = 2_000_000;
/** Maximum number of nested comparisons. References make this deeper than either schema's text. */
export const MAX_COMPARISON_DEPTH = 400;
/** Maximum number of incompatibilities that one check reports. */
export const MAX_INCOMPATIBILITIES = 100;

export const DIFFERENT_SCHEMA_TYPE = 'Incompatible because of different schema type';

function tooComplex(reason: string): SchemaError {
  return new SchemaError('SCHEMA_INVALID', `The schemas are too complex to compare: ${reason}`);
}

export function checkComparisonDepth(depth: number): void {
  if (depth > MAX_COMPARISON_DEPTH) throw tooComplex(`more than ${MAX_COMPARISON_DEPTH} levels of nesting`);
}

export function comparisonBudget(): Budget {
  return new Budget(MAX_COMPARISON_STEPS, () => tooComplex(`more than ${MAX_COMPARISON_STEPS} steps`));
}

/** Uses the layout of Confluent's messages, in which tools look for the `errorType`. */
export function incompatibilityMessage(
  errorType: string,
  description: string,
  additionalInfo?: string,
): string {
  const info = additionalInfo === undefined ? '' : `, additionalInfo:'${additionalInfo}'`;
  return `{errorType:'${errorType}', description:'${description}'${info}}`;
}

/** A map whose keys are pairs of objects. */
export class PairMap<Key extends object, Value> {
  readonly #rows = new Map<Key, Map<Key, Value>>();

  get(first: Key, second: Key): Value | undefined {
    return this.#rows.get(first)?.get(second);
  }

  set(first: Key, second: Key, value: Value): void {
    const row = this.#rows.get(first) ?? new Map<Key, Value>();
    this.#rows.set(first, row.set(second, value));
  }
}
