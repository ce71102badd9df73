/** Finds the log statements in src/ and checks them against the codes in src/base/log-events.ts. */
import { isNode, listFiles, type Node, readSource, type Source, walk } from './tidy/source.ts';

const CODES_FILE = 'src/base/log-events.ts';
const CODE_FORMAT = /^[a-z]+(_[a-z]+)*\.[a-z]+(_[a-z]+)*$/;
const LEVELS: ReadonlySet<string | null> = new Set(['debug', 'info', 'warn', 'error']);

/**
 * A call or table entry that writes a log line. `event`, `level` and `message` are null unless they are
 * string literals.
 */
export interface LogStatement {
  /** `path:line` */
  readonly location: string;
  readonly event: string | null;
  readonly level: string | null;
  readonly message: string | null;
}

/** Returns all log statements in src/, excluding tests. */
export function readLogStatements(): LogStatement[] {
  return listFiles('src/**/*.ts')
    .filter((path) => !path.endsWith('.test.ts'))
    .flatMap((path) => logStatementsOf(readSource(path)));
}

/** Returns the members of the `LogEvent` type. */
export function readDeclaredEvents(): string[] {
  return [...readSource(CODES_FILE).text.matchAll(/\| '(.*)'/g)].map(([, code = '']) => code);
}

/**
 * Recognizes `logger.warn(message, { event })`, `logger[level](message, { event })`,
 * `report(level, message, { event })`, and table entries of the form `event: { level, message }`.
 */
export function logStatementsOf(source: Source): LogStatement[] {
  const statements: LogStatement[] = [];
  walk(source.program, (node) => {
    const parts = node.type === 'CallExpression' ? fromCall(node) : fromTableEntry(node);
    if (parts !== null)
      statements.push({ location: `${source.path}:${source.lineOf(node.start)}`, ...parts });
    return undefined;
  });
  return statements;
}

/** Reports statements without a declared code, codes used inconsistently, and malformed or unused codes. */
export function eventViolations(statements: readonly LogStatement[], declared: readonly string[]): string[] {
  const violations: string[] = [];
  const firstUse = new Map<string, LogStatement>();
  for (const statement of statements) {
    const { location, event, level, message } = statement;
    if (event === null) {
      violations.push(`${location}: the fields need a literal \`event\` code`);
      continue;
    }
    if (!declared.includes(event)) violations.push(`${location}: ${event} is not declared in ${CODES_FILE}`);
    const first = firstUse.get(event) ?? statement;
    firstUse.set(event, first);
    if (first.level !== level || first.message !== message)
      violations.push(`${location}: ${event} has a different level or message at ${first.location}`);
  }
  for (const event of declared) {
    if (!CODE_FORMAT.test(event))
      violations.push(`${CODES_FILE}: ${event} is not of the form area.snake_case`);
    if (!firstUse.has(event)) violations.push(`${CODES_FILE}: ${event} is never logged`);
  }
  return violations;
}

type StatementParts = Omit<LogStatement, 'location'>;

function fromCall(call: Node): StatementParts | null {
  const callee = child(call, 'callee');
  const args = children(call, 'arguments');
  const name = nameOf(callee) ?? nameOf(child(callee, 'property'));
  if (name === 'report' && LEVELS.has(stringOf(args[0]))) return partsOf(stringOf(args[0]), args.slice(1));
  if (callee?.type !== 'MemberExpression') return null;
  // A web stream's controller also has an `error` method.
  if (/^(console|controller)$/.test(nameOf(child(callee, 'object')) ?? '')) return null;
  if (callee['computed'] === true) {
    // A call without a literal code only forwards a line that is defined elsewhere.
    const parts = partsOf(null, args);
    return parts.event === null ? null : parts;
  }
  // `logger.warn(line.message, line.fields)` also forwards a line.
  const isForwarded = args.map((arg) => nameOf(child(arg, 'property'))).join() === 'message,fields';
  return LEVELS.has(name) && !isForwarded ? partsOf(name, args) : null;
}

function partsOf(level: string | null, [message, fields]: readonly Node[]): StatementParts {
  return { event: stringProperty(fields, 'event'), level, message: stringOf(message) };
}

function fromTableEntry(node: Node): StatementParts | null {
  if (node.type !== 'Property') return null;
  const level = stringProperty(child(node, 'value'), 'level');
  const message = stringProperty(child(node, 'value'), 'message');
  return LEVELS.has(level) && message !== null
    ? { event: stringOf(child(node, 'key')), level, message }
    : null;
}

function stringProperty(object: Node | undefined, name: string): string | null {
  const property = children(object, 'properties').find(
    (candidate) => nameOf(child(candidate, 'key')) === name,
  );
  return stringOf(child(property, 'value'));
}

function stringOf(node: Node | undefined): string | null {
  return node?.type === 'Literal' && typeof node['value'] === 'string' ? node['value'] : null;
}

function nameOf(node: Node | undefined): string | null {
  return node?.type === 'Identifier' ? String(node['name']) : null;
}

function child(node: Node | undefined, key: string): Node | undefined {
  const value = node?.[key];
  return isNode(value) ? value : undefined;
}

function children(node: Node | undefined, key: string): Node[] {
  const value = node?.[key];
  return Array.isArray(value) ? value.filter(isNode) : [];
}
