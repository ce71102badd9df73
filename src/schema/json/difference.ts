/** The incompatible changes to a JSON Schema, under Confluent's names. */
import type { Budget } from '../budget.ts';
import type { Subschema } from './subschema.ts';

export interface Difference {
  readonly type: string;
  /** A JSON pointer, relative to the compared subschema. */
  readonly path: string;
  readonly description: string;
}

export type Differences = readonly Difference[];

/** What the rules for one type need from the comparison that they are part of. */
export interface Comparer {
  readonly budget: Budget;
  /** Whether the rules that trust the schema's author apply, such as that a default fills a missing value. */
  readonly isLenient: boolean;
  /** Whether every value that matches `first` provably matches `second`, without those rules. */
  implies(first: Subschema, second: Subschema): boolean;
  /** Lists the changes that keep `reader` from accepting everything that `writer` accepts. */
  compare(writer: Subschema, reader: Subschema, path: string): Differences;
}

/** Maximum length of a property name in a path. */
const MAX_PATH_SEGMENT_LENGTH = 200;

export const COMPATIBLE: Differences = [];

export function difference(type: string, path: string, description: string): Differences {
  return [{ type, path, description }];
}

export function propertyPath(keyword: string, name: string): string {
  return `/${keyword}/${name.slice(0, MAX_PATH_SEGMENT_LENGTH)}`;
}

/** Classifies the change of a set. Returns null if it is unchanged. */
export function setChange(
  before: ReadonlySet<string>,
  after: ReadonlySet<string>,
  budget: Budget,
): 'EXTENDED' | 'NARROWED' | 'CHANGED' | null {
  budget.spend(before.size);
  const kept = [...before].filter((member) => after.has(member)).length;
  if (kept === before.size) return kept === after.size ? null : 'EXTENDED';
  return kept === after.size ? 'NARROWED' : 'CHANGED';
}
