// Writes the type declarations reachable from the package entry point to dist/types/.
import { readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { spawnSync } from 'node:child_process';

const relativeImport = /(\bfrom |\bimport\()(["'])(\.{1,2}\/[^"']+)\.ts\2/g;

/** A CommonJS declaration file can import an ES module only for its types. */
const COMMONJS_DECLARATIONS = `import type * as odradek from './index.js' with { 'resolution-mode': 'import' };
export type * from './index.js' with { 'resolution-mode': 'import' };
export declare const Broker: typeof odradek.Broker;
export type Broker = odradek.Broker;
export declare const BrokerError: typeof odradek.BrokerError;
export type BrokerError = odradek.BrokerError;
`;

/** Skips type checking, which would double the time of the build; `npm run check` enforces it. */
export function writeDeclarations({ root }) {
  const folder = join(root, 'dist/types');
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  const run = spawnSync(process.execPath, [tsc, '-p', join(root, 'tsconfig.types.json')], {
    encoding: 'utf8',
    cwd: root,
  });
  if (run.status !== 0) throw new Error(`cannot write the type declarations:\n${run.stdout || run.error}`);
  const reachable = rewriteReachable(join(folder, 'index.d.ts'));
  for (const name of readdirSync(folder, { recursive: true })) {
    const path = join(folder, name);
    if (path.endsWith('.d.ts') && !reachable.has(path)) rmSync(path);
  }
  removeEmptyFolders(folder);
  writeFileSync(join(folder, 'index.d.cts'), COMMONJS_DECLARATIONS);
}

/**
 * Rewrites the `.ts` imports of a declaration file and its transitive imports to `.js`, which every
 * TypeScript version resolves.
 * @returns the paths of all reachable files
 */
function rewriteReachable(path, reachable = new Set()) {
  if (reachable.has(path)) return reachable;
  reachable.add(path);
  const text = readFileSync(path, 'utf8');
  writeFileSync(path, text.replace(relativeImport, '$1$2$3.js$2'));
  for (const [, , , target] of text.matchAll(relativeImport))
    rewriteReachable(`${resolve(dirname(path), target)}.d.ts`, reachable);
  return reachable;
}

function removeEmptyFolders(folder) {
  for (const entry of readdirSync(folder, { withFileTypes: true }))
    if (entry.isDirectory()) removeEmptyFolders(join(folder, entry.name));
  if (readdirSync(folder).length === 0) rmSync(folder, { recursive: true });
}
