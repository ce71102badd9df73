/** Reads docs/guides/recipes.md and finds the projects that it describes. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';

/** The folders in examples/recipes/, by heading. */
export const PROJECTS = {
  Spring: 'spring',
  'Kafka Connect': 'connect',
  Flink: 'flink',
  Python: 'python',
  Go: 'go',
} as const;

export type RecipeName = keyof typeof PROJECTS;

/** Returns the code blocks under a heading. */
export function blocksOf(heading: string): { readonly language: string; readonly text: string }[] {
  const page = readFileSync(join(ROOT_DIRECTORY, 'docs/guides/recipes.md'), 'utf8');
  const section = page.split(/^## /m).find((text) => text.startsWith(`${heading}\n`));
  assert.ok(section !== undefined, `recipes.md has no section named ${heading}`);
  return [...section.matchAll(/^```(\w+)\n(.*?)^```$/gms)].map(([, language = '', text = '']) => ({
    language,
    text,
  }));
}

/** Returns the project's source files, relative to the repository root. */
export async function projectFiles(name: RecipeName): Promise<string[]> {
  const args = [
    'ls-files',
    '--cached',
    '--others',
    '--exclude-standard',
    `examples/recipes/${PROJECTS[name]}`,
  ];
  const { stdout } = await run('git', args, { cwd: ROOT_DIRECTORY, timeoutMs: 10_000 });
  return stdout.trim().split('\n');
}
