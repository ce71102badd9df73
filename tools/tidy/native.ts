/** The dependency rules of the addon's C sources, described in native/README.md. */
import { posix } from 'node:path';
import { findCycles } from './rules.ts';

/** The other folders that each folder may use. Files directly in native/ may use all of them. */
const FOLDERS: Readonly<Record<string, readonly string[]>> = {
  base: [],
  records: ['base'],
  disk: ['base', 'records'],
  tls: ['base'],
  kerberos: ['base'],
  net: ['base', 'disk', 'tls'],
};

const COMMENTS_AND_LITERALS = /\/\/.*|\/\*[^]*?\*\/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'/g;
/** A function or variable with external linkage. Relies on definitions starting in the first column. */
const DEFINITION =
  /^(?!static |extern |typedef |struct \w+;)\w[\w *]*[ *](\w+)(?:\([^;{]*\{|(?:\[\w*\])*(?: =|;))/gm;
/** Any identifier but a member name. */
const REFERENCE = /(?<!\.|->)\b\w+/g;

/**
 * Reports dependency cycles and forbidden dependencies between folders.
 * @param files the text of each source and header, by its path relative to native/
 */
export function nativeViolations(files: ReadonlyMap<string, string>): string[] {
  const edges = dependenciesOf(files);
  const violations = findCycles(edges);
  for (const [unit, dependencies] of edges) {
    const folder = posix.dirname(unit);
    if (folder === '.') continue;
    const allowed = [folder, ...(FOLDERS[folder] ?? [])];
    for (const dependency of dependencies)
      if (!allowed.includes(posix.dirname(dependency))) violations.push(`${unit} must not use ${dependency}`);
  }
  return violations;
}

/** A unit is a source file together with its header. */
function unitOf(path: string): string {
  return path.replace(/\.[ch]$/, '');
}

function dependenciesOf(files: ReadonlyMap<string, string>): Map<string, Set<string>> {
  const definedIn = new Map<string, string>();
  for (const [path, text] of files)
    for (const [, symbol = ''] of text.matchAll(DEFINITION)) definedIn.set(symbol, unitOf(path));
  const edges = new Map<string, Set<string>>();
  for (const [path, text] of files) {
    const unit = unitOf(path);
    const dependencies = edges.get(unit) ?? new Set<string>();
    for (const [, header = ''] of text.matchAll(/^#include "(.+)"/gm))
      dependencies.add(unitOf(posix.join(posix.dirname(path), header)));
    for (const [name] of text.replace(COMMENTS_AND_LITERALS, ' ').matchAll(REFERENCE))
      dependencies.add(definedIn.get(name) ?? unit);
    dependencies.delete(unit);
    edges.set(unit, dependencies);
  }
  return edges;
}
