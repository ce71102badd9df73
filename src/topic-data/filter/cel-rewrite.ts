/**
 * Rewrites CEL to call the functions of `cel-environment.ts`. The library's built-ins cannot be overridden,
 * but they round numbers to doubles and match with a backtracking regex engine.
 */
import { type ASTNode, ParseError } from '@marcbachmann/cel-js';
import { TopicDataError } from '../topic-data-error.ts';
import { compareNumbers } from './numbers.ts';
import { Pattern } from './pattern.ts';

type Template = readonly (string | ASTNode)[];

const ITERATING_MACROS = new Set(['all', 'exists', 'exists_one', 'map', 'filter']);
const CONVERSIONS = new Set(['int', 'uint', 'double', 'timestamp']);
const TIME_GETTER = /^get(?:FullYear|Month|Date|DayOf(?:Week|Month|Year)|Hours|Minutes|Seconds)$/;

export class Rewrite {
  text = '';
  readonly identifiers = new Set<string>();
  /** The members of `value` that are selected with a dot, or null if it is also used in another way. */
  valueMembers: Set<string> | null = new Set();
  selectsFromValue = false;
  readonly patterns: Pattern[] = [];
  /** Calls whose arguments are all literals, such as `timestamp("…")`. */
  readonly constantCalls: ASTNode[] = [];
  /** For each character of `text`, the position of its node in the source. */
  readonly origins: number[] = [];

  /** @throws ParseError */
  constructor(root: ASTNode) {
    this.#emit(root);
  }

  #emit(node: ASTNode): void {
    for (const part of this.#templateOf(node)) {
      if (typeof part !== 'string') this.#emit(part);
      else for (this.text += part; this.origins.length < this.text.length;) this.origins.push(node.pos);
    }
  }

  #templateOf(node: ASTNode): Template {
    switch (node.op) {
      case 'value':
        return [literalOf(node)];
      case 'id':
        this.identifiers.add(node.args);
        if (node.args === 'value') this.valueMembers = null;
        return [node.args];
      case '.':
      case '.?':
        return this.#select(...node.args);
      case '[]':
      case '[?]':
        this.selectsFromValue ||= isValue(node.args[0]);
        return call('_index', node.args);
      case '==':
        return call('_equal', node.args);
      case '!=':
        return ['(!', ...call('_equal', node.args), ')'];
      case 'in':
        return call('_in', node.args);
      case '<':
      case '<=':
      case '>':
      case '>=':
        return ['(', ...call('_order', node.args), `${node.op}0.0)`];
      case '+':
        if (node.args.every(isField)) return call('_addFields', node.args);
        return ['(_addend(', node.args[0], ')+_addend(', node.args[1], '))'];
      case '-':
      case '*':
      case '/':
      case '%':
        return ['(_operand(', node.args[0], `)${node.op}_operand(`, node.args[1], '))'];
      case '-_':
        return ['(0-_operand(', node.args, '))'];
      case '!_':
        return ['(!', ...condition(node.args), ')'];
      case '&&':
      case '||':
        return ['(', ...condition(node.args[0]), node.op, ...condition(node.args[1]), ')'];
      case '?:':
        return ['(', ...condition(node.args[0]), '? dyn(', node.args[1], '):dyn(', node.args[2], '))'];
      case 'list':
        return ['[', ...commaSeparated(node.args), ']'];
      case 'map':
        return ['{', ...node.args.flatMap(([key, value]) => [',', key, ':', value]).slice(1), '}'];
      case 'call':
        return this.#function(node, ...node.args);
      case 'rcall':
        return this.#method(node, ...node.args);
    }
  }

  #select(target: ASTNode, name: string): Template {
    if (!isValue(target)) return [target, `.${name}`];
    this.selectsFromValue = true;
    this.identifiers.add('value');
    this.valueMembers?.add(name);
    return [`value.${name}`];
  }

  #function(node: ASTNode, name: string, args: readonly ASTNode[]): Template {
    const [first, ...rest] = args;
    if (first === undefined) return call(name, args);
    if (name === 'matches') return this.#method(node, name, first, rest);
    if (args.every(({ op }) => op === 'value')) this.constantCalls.push(node);
    if (name === 'type') return ['type(', ...call('_rounded', args), ')'];
    if (rest.length > 0 || name === 'dyn') return call(name, args);
    if (CONVERSIONS.has(name)) return [`_${name}(`, ...required(first), ')'];
    if (name === 'string') return ['string(_printable(', ...required(first), '))'];
    return name === 'has' ? presenceTest(first) : [name, '(', ...required(first), ')'];
  }

  #method(node: ASTNode, name: string, receiver: ASTNode, args: readonly ASTNode[]): Template {
    if (ITERATING_MACROS.has(name)) return ['_iterate(_run,', receiver, ').', ...call(name, args)];
    // Nested bindings can double the size of a string at each level.
    if (name === 'bind') throw new ParseError('cel.bind() is not supported', node);
    if (TIME_GETTER.test(name) && args.length <= 1) return timeGetter(name, receiver, args[0]);
    if (name !== 'matches') return [...required(receiver), '.', ...call(name, args)];
    const [regex = node] = args;
    if (args.length !== 1 || regex.op !== 'value' || typeof regex.args !== 'string')
      throw new ParseError('matches() requires one string literal', regex);
    try {
      return [`_matches(_run,${this.patterns.push(new Pattern(regex.args, 'regex')) - 1},`, receiver, ')'];
    } catch (error) {
      throw error instanceof TopicDataError ? new ParseError(error.message, regex) : error;
    }
  }
}

function sourceOf({ input, start, end }: ASTNode): string {
  return input.slice(start, end);
}

function literalOf(node: ASTNode): string {
  if (typeof node.args === 'string') return JSON.stringify(node.args);
  const source = sourceOf(node);
  return typeof node.args === 'number' && compareNumbers(source, node.args)
    ? `_decimal("${source}")`
    : `(${source})`;
}

/** Unlike CEL's macro, accepts indexes and is false if any part of the path is missing. */
function presenceTest(field: ASTNode): Template {
  const path: (string | ASTNode)[] = [];
  let root = field;
  for (; root.op === '.' || root.op === '[]'; root = root.args[0])
    path.unshift(root.op === '.' ? `"${root.args[1]}"` : root.args[1]);
  if (path.length === 0) throw new ParseError('has() requires a field, such as has(value.id)', field);
  return ['_has(', root, ',[', ...commaSeparated(path), '])'];
}

/** The library computes zoned fields and the day of the year in local time, which daylight saving skews. */
function timeGetter(name: string, receiver: ASTNode, zone: ASTNode | undefined): Template {
  const time =
    zone === undefined
      ? call('_normalized', [receiver])
      : ['_inZone(', ...required(receiver), ',', zone, ')'];
  return name === 'getDayOfYear' ? ['_dayOfYear(', ...time, ')'] : [...time, `.${name}()`];
}

function isValue({ op, args }: ASTNode): boolean {
  return op === 'id' && args === 'value';
}

function isField(node: ASTNode): boolean {
  return node.op === '.' || node.op === '[]' || isValue(node) || (node.op === 'id' && node.args === 'key');
}

function condition(node: ASTNode): Template {
  return isField(node) ? required(node) : [node];
}

function required(node: ASTNode): Template {
  return call('_present', [node]);
}

function call(name: string, args: Template): Template {
  return [`${name}(`, ...commaSeparated(args), ')'];
}

function commaSeparated(items: Template): Template {
  return items.flatMap((item) => [',', item]).slice(1);
}
