/** Reads and parses the repository's sources for the tidy test. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { parseSync } from 'oxc-parser';

/** Root of the repository. */
export const ROOT = resolve(import.meta.dirname, '../..');

/** The parts of a syntax tree node (ESTree with TypeScript) that the rules use. */
export interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly [key: string]: unknown;
}

/** A parsed TypeScript file. */
export interface Source {
  /** `/`-separated path relative to the repository root. */
  readonly path: string;
  readonly text: string;
  readonly program: Node;
  readonly isTest: boolean;
  /** Every module specifier that is imported or re-exported, as written. */
  readonly imports: readonly string[];
  /** Returns the 1-based line number of a character position. */
  lineOf(position: number): number;
}

/** Whether a path is a test file or a helper in a `testing/` folder under `src/`. */
export function isTestPath(path: string): boolean {
  return path.endsWith('.test.ts') || /^src\/(.+\/)?testing\//.test(path);
}

/** Returns the sorted paths that match the glob patterns, relative to the repository root. */
export function listFiles(...patterns: string[]): string[] {
  return globSync(patterns, { cwd: ROOT })
    .map((path) => path.replaceAll('\\', '/'))
    .sort();
}

/**
 * Parses the TypeScript files in the source, test, tool and example directories, except for test data.
 * @throws Error on a syntax error
 */
export function readSources(): Source[] {
  return listFiles('{src,console,sim,bench,test,tools,examples}/**/*.{ts,tsx}')
    .filter((path) => !path.includes('testdata/'))
    .map((path) => readSource(path));
}

/** Several test files in a process read the same sources. */
const parsedFiles = new Map<string, Source>();

/** Parses one file. If `text` is given, it is used instead of the file's contents. */
export function readSource(path: string, text?: string): Source {
  if (text !== undefined) return parseSource(path, text);
  const source = parsedFiles.get(path) ?? parseSource(path, readFileSync(join(ROOT, path), 'utf8'));
  parsedFiles.set(path, source);
  return source;
}

function parseSource(path: string, text: string): Source {
  const parsed = parseSync(path, text, { lang: path.endsWith('.tsx') ? 'tsx' : 'ts', sourceType: 'module' });
  if (parsed.errors.length > 0) throw new Error(`cannot parse ${path}: ${parsed.errors[0]?.message}`);
  const program: Node = { ...parsed.program };
  const lineStarts = [0];
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) === 10) lineStarts.push(i + 1);
  return {
    path,
    text,
    program,
    isTest: isTestPath(path),
    imports: collectImports(program),
    lineOf: (position) => {
      // Binary search for the last line that starts at or before `position`.
      let low = 0;
      let high = lineStarts.length;
      while (high - low > 1) {
        const middle = (low + high) >> 1;
        if ((lineStarts[middle] ?? 0) <= position) low = middle;
        else high = middle;
      }
      return low + 1;
    },
  };
}

/** Resolves a relative import to a path relative to the repository root. */
export function resolveImport(from: string, specifier: string): string {
  return relative(ROOT, resolve(ROOT, dirname(from), specifier)).replaceAll('\\', '/');
}

/**
 * Visits `node` and its descendants in pre-order. If `visit` returns false, the node's children are skipped.
 */
export function walk(
  node: Node,
  visit: (node: Node, parent: Node | null) => boolean | undefined,
  parent: Node | null = null,
): void {
  if (visit(node, parent) === false) return;
  for (const key in node) {
    const child = node[key];
    if (Array.isArray(child)) {
      for (const item of child) if (isNode(item)) walk(item, visit, node);
    } else if (isNode(child)) walk(child, visit, node);
  }
}

export function isNode(value: unknown): value is Node {
  return typeof value === 'object' && value !== null && typeof (value as Node).type === 'string';
}

function collectImports(program: Node): string[] {
  const specifiers: string[] = [];
  walk(program, (node) => {
    const source = node['source'];
    if (/^(Import|ExportNamed|ExportAll)(Declaration|Expression)$/.test(node.type) && isNode(source)) {
      if (typeof source['value'] === 'string') specifiers.push(source['value']);
    }
    return undefined;
  });
  return specifiers;
}
