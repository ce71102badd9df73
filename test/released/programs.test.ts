// Tests that programs written against the last release run with the current package and compile against its
// declarations.
import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { run } from '../harness/run.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { fixturePath, LAST_RELEASE } from './fixtures.ts';

const TIMEOUT_MS = 60_000;
/**
 * Clears the variable that the test runner sets for its children, so that the programs run as they would for
 * a user.
 */
const USER_ENV = { NODE_TEST_CONTEXT: undefined };

const DIRECTORY = fixturePath(LAST_RELEASE.format, 'programs');
const programs = readdirSync(DIRECTORY).map((name) => join(DIRECTORY, name));

for (const program of programs)
  test(`${program.slice(ROOT_DIRECTORY.length + 1)} runs`, async () => {
    const args = program.includes('.test.') ? ['--test', program] : [program];
    const { stdout } = await run(process.execPath, args, {
      timeoutMs: TIMEOUT_MS,
      cwd: ROOT_DIRECTORY,
      env: USER_ENV,
    });
    assert.match(stdout, /partition 2 holds 3 records|pass [1-9]|every export works/);
  });

test("the programs compile against the package's type declarations", async (t) => {
  const directory = temporaryDirectory('types');
  t.after(directory.remove);
  const compile = async (project: string, ...extraArgs: readonly string[]) => {
    const compiler = join(ROOT_DIRECTORY, 'node_modules/typescript/bin/tsc');
    await run(process.execPath, [compiler, '-p', project, ...extraArgs], { timeoutMs: TIMEOUT_MS });
  };
  const types = join(directory.path, 'types');
  await compile(join(ROOT_DIRECTORY, 'tsconfig.types.json'), '--outDir', types);
  const project = join(directory.path, 'tsconfig.json');
  const compilerOptions = {
    strict: true,
    skipLibCheck: true,
    noEmit: true,
    target: 'es2024',
    module: 'nodenext',
    types: ['node'],
    typeRoots: [join(ROOT_DIRECTORY, 'node_modules/@types')],
    paths: { odradek: [join(types, 'index.d.ts')] },
  };
  const files = programs.filter((program) => program.endsWith('.ts'));
  writeFileSync(project, JSON.stringify({ compilerOptions, files }));
  assert.ok(files.length > 0);
  await compile(project);
});
