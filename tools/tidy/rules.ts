/** The rules of the tidy test. Each takes parsed sources and returns one message per violation. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  BANNED_GLOBALS,
  BANNED_NODE_MODULES,
  LONG_FILES,
  LONG_FUNCTIONS,
  MAX_FILE_LINES,
  MAX_FUNCTION_LINES,
  PORT_SELECTING_MODULES,
  PURE_MODULES,
  MODULES,
  SYSTEM_FOLDERS,
} from './modules.ts';
import { isNode, isTestPath, type Node, ROOT, resolveImport, type Source, walk } from './source.ts';

const SYSTEM_ONLY = `which is allowed only in ${SYSTEM_FOLDERS.join(' and ')}`;

function isSystemPath(path: string): boolean {
  return SYSTEM_FOLDERS.some((folder) => path.startsWith(folder));
}

/** Returns the module of a path under `src/`, or null for the package entry point and any other path. */
function moduleOf(path: string): string | null {
  return /^src\/(broker\/[^/]+|[^/]+)\//.exec(path)?.[1] ?? null;
}

/**
 * Whether clocks, randomness, timers and I/O are banned in a file. This covers `src/` and `sim/`, except for
 * tests, `SYSTEM_FOLDERS` and the simulator's command-line entry points.
 */
function isDeterministic(source: Source): boolean {
  if (source.isTest || isSystemPath(source.path)) return false;
  if (source.path === 'sim/main.ts' || source.path.startsWith('sim/cli/')) return false;
  return source.path.startsWith('src/') || source.path.startsWith('sim/');
}

/**
 * Checks that a module's non-test files import only what `MODULES` allows and nothing outside `src/`, and
 * that only `PORT_SELECTING_MODULES` import `SYSTEM_FOLDERS`.
 */
export function moduleViolations(sources: readonly Source[]): string[] {
  const violations: string[] = [];
  for (const source of sources) {
    const moduleName = moduleOf(source.path);
    if (moduleName === null || source.isTest) continue;
    const allowed = MODULES[moduleName];
    if (allowed === undefined) {
      violations.push(`${source.path}: module ${moduleName} is missing from MODULES`);
      continue;
    }
    for (const specifier of source.imports.filter((name) => name.startsWith('.'))) {
      const target = resolveImport(source.path, specifier);
      const targetModule = moduleOf(target);
      if (
        targetModule === null ||
        !(targetModule === moduleName || targetModule === 'base' || allowed.includes(targetModule))
      ) {
        violations.push(
          `${source.path} imports ${target}: module ${moduleName} may import only ` +
            `${['base', ...allowed].join(', ')}`,
        );
      } else if (
        isSystemPath(target) &&
        !isSystemPath(source.path) &&
        !PORT_SELECTING_MODULES.has(moduleName)
      ) {
        violations.push(
          `${source.path} imports ${target}: only ${[...PORT_SELECTING_MODULES].join(' and ')} may import port ` +
            'implementations',
        );
      }
    }
  }
  return violations;
}

/**
 * Checks that non-test code in `src/` and `sim/` imports no test file, test helper or anything in `test/`.
 */
export function testImportViolations(sources: readonly Source[]): string[] {
  return sources
    .filter(({ path, isTest }) => !isTest && /^(src|sim)\//.test(path))
    .flatMap(({ path, imports }) =>
      imports
        .filter((specifier) => specifier.startsWith('.'))
        .map((specifier) => resolveImport(path, specifier))
        .filter((target) => isTestPath(target) || target.startsWith('test/'))
        .map((target) => `${path} imports ${target}: only tests may import test code`),
    );
}

/** Checks that every relative import has a file extension and refers to an existing file. */
export function importPathViolations(sources: readonly Source[]): string[] {
  const violations: string[] = [];
  for (const source of sources) {
    for (const specifier of source.imports.filter((name) => name.startsWith('.'))) {
      const target = resolveImport(source.path, specifier);
      // Build outputs may not exist yet.
      if (target.startsWith('dist/') || target.startsWith('.build/')) continue;
      if (!/\.(tsx?|mjs|json|css)$/.test(specifier) || !existsSync(join(ROOT, target)))
        violations.push(`${source.path} imports ${specifier}: no such file`);
    }
  }
  return violations;
}

/** Reports import cycles, each as a chain of files. Cycles that overlap may not all be listed. */
export function importCycles(sources: readonly Source[]): string[] {
  const edges = new Map<string, string[]>();
  for (const source of sources) {
    edges.set(
      source.path,
      source.imports.filter((name) => name.startsWith('.')).map((name) => resolveImport(source.path, name)),
    );
  }
  return findCycles(edges);
}

/** Describes the cycles of a directed graph. */
export function findCycles(edges: ReadonlyMap<string, Iterable<string>>): string[] {
  const violations: string[] = [];
  // Depth-first search. A file is 'open' while it is on the stack, so an edge to it closes a cycle.
  const state = new Map<string, 'open' | 'done'>();
  const stack: string[] = [];
  const visit = (path: string): void => {
    state.set(path, 'open');
    stack.push(path);
    for (const next of edges.get(path) ?? []) {
      if (state.get(next) === 'open')
        violations.push([...stack.slice(stack.indexOf(next)), next].join(' → '));
      else if (!state.has(next) && edges.has(next)) visit(next);
    }
    stack.pop();
    state.set(path, 'done');
  };
  for (const path of edges.keys()) if (!state.has(path)) visit(path);
  return violations;
}

/**
 * Reports clocks, randomness, timers and I/O where they are banned (see `isDeterministic`), and `async` in
 * `PURE_MODULES`.
 */
export function determinismViolations(sources: readonly Source[]): string[] {
  const violations: string[] = [];
  for (const source of sources.filter(isDeterministic)) {
    for (const name of source.imports)
      if (BANNED_NODE_MODULES.has(name)) violations.push(`${source.path} imports ${name}, ${SYSTEM_ONLY}`);
    const pure = PURE_MODULES.includes(moduleOf(source.path) ?? '');
    walk(source.program, (node, parent) => {
      const name = globalName(node, parent);
      const location = `${source.path}:${source.lineOf(node.start)}`;
      if (name !== null && BANNED_GLOBALS.has(name))
        violations.push(`${location} uses ${name}, ${SYSTEM_ONLY}`);
      if (
        node.type === 'NewExpression' &&
        identifier(node['callee']) === 'Date' &&
        (node['arguments'] as Node[]).length === 0
      ) {
        violations.push(`${location} uses new Date(), ${SYSTEM_ONLY}`);
      }
      if (pure && (node['async'] === true || node.type === 'AwaitExpression'))
        violations.push(`${location} is async, but module ${moduleOf(source.path)} must be pure`);
      return undefined;
    });
  }
  return violations;
}

/** Returns the global that a node may refer to, such as `Date.now` or `setTimeout`, or null. */
function globalName(node: Node, parent: Node | null): string | null {
  if (node.type === 'MemberExpression' && node['computed'] === false) {
    const object = identifier(node['object']);
    const property = identifier(node['property']);
    if (object === 'globalThis') return property;
    return object !== null && property !== null ? `${object}.${property}` : null;
  }
  if (node.type !== 'Identifier' || parent === null) return null;
  // Property names, member names, types and declared names are not references to a global.
  if (parent.type === 'MemberExpression' && parent['property'] === node && parent['computed'] === false)
    return null;
  const isName =
    /^(Property|MethodDefinition|PropertyDefinition|ImportSpecifier|ExportSpecifier|TS\w+)$/.test(
      parent.type,
    );
  if (isName && !(parent.type === 'Property' && parent['value'] === node)) return null;
  if (/Function|Declarator$/.test(parent.type) && parent['init'] !== node && parent['body'] !== node)
    return null;
  return node['name'] as string;
}

function identifier(node: unknown): string | null {
  return isNode(node) && node.type === 'Identifier' ? (node['name'] as string) : null;
}

/**
 * Reports files and functions over their size limit, and exceptions that are no longer needed.
 * @param files line count by path
 */
export function sizeViolations(sources: readonly Source[], files: ReadonlyMap<string, number>): string[] {
  const violations: string[] = [];
  for (const [path, lines] of files) {
    const limit = LONG_FILES[path] ?? MAX_FILE_LINES;
    if (lines > limit) violations.push(`${path} has ${lines} lines (limit: ${limit})`);
    if (path in LONG_FILES && lines <= MAX_FILE_LINES)
      violations.push(`${path} is within the limit: remove it from LONG_FILES`);
  }
  for (const path of Object.keys(LONG_FILES))
    if (!files.has(path)) violations.push(`${path} no longer exists: remove it from LONG_FILES`);
  const seen = new Set<string>();
  for (const source of sources) {
    for (const { name, lines, line } of functionSizes(source)) {
      const key = `${source.path}#${name}`;
      if (lines <= MAX_FUNCTION_LINES) continue;
      seen.add(key);
      const limit = LONG_FUNCTIONS[key] ?? MAX_FUNCTION_LINES;
      if (lines > limit)
        violations.push(`${source.path}:${line} ${name} has ${lines} lines (limit: ${limit})`);
    }
  }
  for (const key of Object.keys(LONG_FUNCTIONS))
    if (!seen.has(key))
      violations.push(`${key} is within the limit or no longer exists: remove it from LONG_FUNCTIONS`);
  return violations;
}

/**
 * Returns the name and length of every function. `suite` and `describe` callbacks are skipped because they
 * only group tests. A subtest is measured separately from its parent test.
 */
function functionSizes(source: Source): { name: string; lines: number; line: number }[] {
  const sizes: { name: string; lines: number; line: number }[] = [];
  walk(source.program, (node, parent) => {
    if (
      !/^(FunctionDeclaration|FunctionExpression|ArrowFunctionExpression)$/.test(node.type) ||
      !isNode(node['body'])
    )
      return undefined;
    const callee = parent?.type === 'CallExpression' ? identifier(parent['callee']) : null;
    if (callee === 'suite' || callee === 'describe') return undefined;
    const name =
      identifier(node['id']) ?? identifier(parent?.['key']) ?? identifier(parent?.['id']) ?? 'anonymous';
    const line = source.lineOf(node.start);
    sizes.push({ name, line, lines: source.lineOf(node.end) - line + 1 - subtestLines(source, node) });
    return undefined;
  });
  return sizes;
}

/** Returns the number of lines in a function that belong to `t.test` calls. */
function subtestLines(source: Source, fn: Node): number {
  let lines = 0;
  walk(fn, (node) => {
    if (node.type !== 'CallExpression' || !isNode(node['callee'])) return undefined;
    const { callee } = node as { callee?: Node };
    if (
      callee?.type !== 'MemberExpression' ||
      identifier(callee['object']) !== 't' ||
      identifier(callee['property']) !== 'test'
    )
      return undefined;
    lines += source.lineOf(node.end) - source.lineOf(node.start) + 1;
    return false;
  });
  return lines;
}

/**
 * Reports default exports outside `tools/` and `examples/`. They let importers use different names for the
 * same thing.
 */
export function defaultExports(sources: readonly Source[]): string[] {
  return sources
    .filter(({ path }) => /^(src|console|sim|bench|test)\//.test(path))
    .filter(({ program }) =>
      (program['body'] as Node[]).some(({ type }) => type === 'ExportDefaultDeclaration'),
    )
    .map(({ path }) => `${path}: default export`);
}
