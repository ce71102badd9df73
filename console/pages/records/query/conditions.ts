/** Translates the filter form to CEL. */
import { type FieldSteps, pathOf, type SampledField } from './fields.ts';

export const OPERATOR_LABELS = {
  '==': 'is',
  '!=': 'is not',
  contains: 'contains',
  '>': '>',
  '>=': '≥',
  '<': '<',
  '<=': '≤',
  set: 'is set',
  unset: 'is not set',
} as const;
export type Operator = keyof typeof OPERATOR_LABELS;

const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/;
const TOKEN = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|&&|\|\||./gs;
const LITERAL_OPERAND =
  /(?<=[=<>] |contains\()("(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*|true|false|(?<=== )null)(?=\)*$)/;

export function hasOperand(operator: Operator): boolean {
  return operator !== 'set' && operator !== 'unset';
}

/** A field that was always null in the sample may have any type. */
export function appliesTo({ types }: SampledField, operator: Operator): boolean {
  return operator !== 'contains' || types.has('string') || !(types.has('number') || types.has('boolean'));
}

export function conditionOf(field: SampledField, operator: Operator, operand: string): string {
  return throughArrays(field.root, field.steps, 'exists', (path) => {
    if (!hasOperand(operator)) {
      // An unset field is null in Avro, absent in Protobuf, and either in JSON.
      const isSet = field.steps.at(-1) === null ? `(${path} != null)` : `(has(${path}) && ${path} != null)`;
      return operator === 'set' ? isSet : `!${isSet}`;
    }
    if (operator === 'contains') return `${path}.contains(${JSON.stringify(operand)})`;
    return `${path} ${operator} ${literalOf(field, operator, operand)}`;
  });
}

/** The expression for a column. A field inside an array becomes a list. */
export function columnOf({ root, steps }: SampledField): string {
  const lastName = steps.findLastIndex((step) => step !== null);
  return throughArrays(root, steps.slice(0, lastName + 1), 'map', (path) => path);
}

/**
 * Adds a condition to a filter. It replaces one that differs only in its operand, so that searching for
 * another value of a field does not require both. Exclusions accumulate.
 */
export function withCondition(filter: string, condition: string): string {
  const shapeOf = (text: string): string => text.replace(LITERAL_OPERAND, '').replace(/^!/, '');
  const shape = shapeOf(condition);
  const isExclusion = /!= \)*$/.test(shape);
  const kept = conjunctsOf(filter).filter((each) =>
    isExclusion ? each !== condition : shapeOf(each) !== shape,
  );
  return [...kept, condition].join(' && ');
}

function conjunctsOf(filter: string): string[] {
  const conjuncts: string[] = [];
  let start = 0;
  let depth = 0;
  for (const { 0: token, index } of filter.matchAll(TOKEN)) {
    if ('([{'.includes(token)) depth++;
    if (')]}'.includes(token)) depth--;
    if (depth !== 0) continue;
    if (token === '||' || token === '?') return [`(${filter})`];
    if (token !== '&&') continue;
    conjuncts.push(filter.slice(start, index));
    start = index + token.length;
  }
  return [...conjuncts, filter.slice(start)].map((each) => each.trim()).filter((each) => each !== '');
}

function throughArrays(
  variable: string,
  steps: FieldSteps,
  macro: 'exists' | 'map',
  body: (path: string) => string,
): string {
  const array = steps.indexOf(null);
  if (array === -1) return body(pathOf(variable, steps));
  const inner = throughArrays('item', steps.slice(array + 1), macro, body);
  return `${pathOf(variable, steps.slice(0, array))}.${macro}(item, ${inner})`;
}

/** Digits stay a string for a string field such as a postal code, except in a comparison of magnitude. */
function literalOf({ types, counts }: SampledField, operator: Operator, operand: string): string {
  const text = operand.trim();
  const isOrdering = operator !== '==' && operator !== '!=';
  const number = text.replace(/^(-?)\./, (_, sign: string) => `${sign}0.`);
  if (NUMBER.test(number) && (isOrdering || types.has('number') || !types.has('string'))) return number;
  if (text === 'null' && !isOrdering && !counts.has(text)) return text;
  if (/^(true|false)$/.test(text) && !types.has('string')) return text;
  return JSON.stringify(operand);
}
