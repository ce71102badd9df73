/** The variables of an expression, and the functions to which `rewrite` redirects CEL's operators. */
import { Environment, EvaluationError } from '@marcbachmann/cel-js';
import { Duration } from '@marcbachmann/cel-js/evaluator';
import type Big from 'big.js';
import { JsonNumber } from '../../schema/json-tree.ts';
import { printable, toDouble, toInt, toUint } from './conversions.ts';
import { decimalOf } from './numbers.ts';
import type { Pattern } from './pattern.ts';
import { dayOfYear, durationMsOf, durationOf, Instant, inZone, toTimestamp } from './times.ts';
import { areEqual, compare, entriesOf, isMap, memberOf, printValue, typeNameOf } from './values.ts';

/** The library's error code for a missing field. */
export const NO_SUCH_KEY = 'no_such_key';
/** Limits the elements that the macros of one evaluation iterate over, which nesting multiplies. */
const MAX_ITERATIONS = 1_000_000;

/** What the functions need from the expression that calls them. They receive it as the variable `_run`. */
export class Evaluation {
  readonly patterns: readonly Pattern[];
  iterations = 0;

  constructor(patterns: readonly Pattern[]) {
    this.patterns = patterns;
  }
}

const TIMESTAMP = 'google.protobuf.Timestamp';
const DURATION = 'google.protobuf.Duration';
const ARITHMETIC = { '+': 'plus', '-': 'minus', '*': 'times', '/': 'div', '%': 'mod' } as const;

export function createEnvironment(): Environment {
  const environment = new Environment({ homogeneousAggregateLiterals: false })
    .registerType('Decimal', JsonNumber)
    .registerType('Evaluation', Evaluation)
    .registerType('Instant', Instant)
    .registerOperator(`Instant + ${DURATION}: ${TIMESTAMP}`, (a: Instant, b: Duration) => a.plus(b))
    .registerOperator(`${DURATION} + Instant: ${TIMESTAMP}`, (a: Duration, b: Instant) => b.plus(a))
    .registerOperator(`Instant - ${DURATION}: ${TIMESTAMP}`, (a: Instant, b: Duration) => a.minus(b))
    .registerOperator(`Instant - Instant: ${DURATION}`, (a: Instant, b: Instant) => a.since(b))
    .registerVariable('key', 'dyn')
    .registerVariable('value', 'dyn')
    .registerVariable('headers', 'map<string, dyn>')
    .registerVariable('timestamp', TIMESTAMP)
    .registerVariable('partition', 'int')
    .registerVariable('offset', 'int')
    .registerVariable('_run', 'Evaluation');
  const functions = {
    '_equal(dyn, dyn): bool': (a: unknown, b: unknown) => areEqual(a, b),
    '_order(dyn, dyn): double': order,
    '_in(dyn, dyn): bool': isIn,
    '_index(dyn, dyn): dyn': index,
    '_has(dyn, list): bool': (root: unknown, path: unknown[]) => path.reduce(memberOf, root) !== undefined,
    '_present(dyn): dyn': present,
    '_decimal(string): dyn': (literal: string) => new JsonNumber(literal),
    [`_timestamp(dyn): ${TIMESTAMP}`]: toTimestamp,
    [`_inZone(${TIMESTAMP}, string): ${TIMESTAMP}`]: inZone,
    [`_dayOfYear(${TIMESTAMP}): int`]: dayOfYear,
    '_normalized(dyn): dyn': (value: unknown) =>
      value instanceof Duration ? durationOf(durationMsOf(value)) : present(value),
    '_addend(dyn): dyn': (value: unknown) => (typeof value === 'string' ? value : operand(value)),
    '_addFields(dyn, dyn): dyn': addFields,
    '_rounded(dyn): dyn': (value: unknown) => (value instanceof JsonNumber ? value.value : value),
    '_operand(dyn): dyn': operand,
    '_iterate(Evaluation, dyn): dyn': iterate,
    '_matches(Evaluation, int, dyn): bool': matches,
    '_int(dyn): int': toInt,
    '_uint(dyn): uint': toUint,
    '_double(dyn): double': toDouble,
    '_printable(dyn): dyn': printable,
  };
  for (const [signature, handler] of Object.entries(functions))
    environment.registerFunction(signature, handler, { async: false });
  for (const [operator, method] of Object.entries(ARITHMETIC)) {
    const calculate = (a: unknown, b: unknown): JsonNumber => {
      if ((method === 'div' || method === 'mod') && exact(b).eq(0))
        throw new EvaluationError('Division by zero');
      return new JsonNumber(exact(a)[method](exact(b)).toString());
    };
    for (const left of ['Decimal', 'int', 'string'])
      for (const right of ['Decimal', 'int', 'string'])
        if (left !== right || left === 'Decimal')
          environment.registerOperator(`${left} ${operator} ${right}: Decimal`, calculate);
  }
  return environment;
}

/** Avro has no absent fields, so a null where a value is needed counts as a missing field. */
function present(value: unknown): unknown {
  if (value === null) throw new EvaluationError({ code: NO_SUCH_KEY, message: 'The field is null' });
  return value;
}

function order(a: unknown, b: unknown): number {
  const result = compare(present(a), present(b));
  if (result === null) throw new EvaluationError(`Cannot compare ${typeNameOf(a)} with ${typeNameOf(b)}`);
  return result;
}

function isIn(item: unknown, container: unknown): boolean {
  if (Array.isArray(container)) return container.some((element) => areEqual(item, element));
  if (isMap(present(container))) return memberOf(container, item) !== undefined;
  throw new EvaluationError(`Expected a list or a map after "in", but got ${typeNameOf(container)}`);
}

function index(container: unknown, key: unknown): unknown {
  const member = memberOf(container, key);
  if (member === undefined)
    throw new EvaluationError({ code: NO_SUCH_KEY, message: `No such key: ${printValue(key)}` });
  return member;
}

/** Protobuf quotes 64-bit integers, so concatenating two numeric strings could silently replace their sum. */
function addFields(a: unknown, b: unknown): unknown {
  if (Array.isArray(a) && Array.isArray(b)) return a.concat(b);
  if (typeof a !== 'string' || typeof b !== 'string')
    return new JsonNumber(
      exact(present(a))
        .plus(exact(present(b)))
        .toString(),
    );
  if (decimalOf(a) === null || decimalOf(b) === null) return a + b;
  throw new EvaluationError(
    'Two quoted numbers: write 0 + a + b to add them, or "" + a + b to concatenate them',
  );
}

function operand(value: unknown): unknown {
  if (value instanceof Date) return new Instant(value);
  // The library's sum of two durations is off by a second if the nanoseconds are negative.
  if (value instanceof Duration && value.nanos < 0)
    return new Duration(value.seconds - 1n, value.nanos + 1e9);
  return typeof value === 'number' || typeof value === 'string'
    ? new JsonNumber(exact(value).toString())
    : present(value);
}

function exact(value: unknown): Big {
  const decimal = decimalOf(value);
  if (decimal === null) throw new EvaluationError('An operand is not a number, or is out of range');
  return decimal;
}

function iterate(run: Evaluation, range: unknown): unknown {
  const items = isMap(range) ? entriesOf(range) : present(range);
  if (!Array.isArray(items)) throw new EvaluationError(`Cannot iterate over ${typeNameOf(range)}`);
  run.iterations += items.length;
  if (run.iterations > MAX_ITERATIONS) throw new EvaluationError(`More than ${MAX_ITERATIONS} iterations`);
  return range;
}

function matches({ patterns }: Evaluation, pattern: bigint, text: unknown): boolean {
  if (typeof text === 'string') return (patterns[Number(pattern)] as Pattern).test(text);
  throw new EvaluationError(`matches() requires a string, but got ${typeNameOf(present(text))}`);
}
