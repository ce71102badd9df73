// Enforces the rules in CONTRIBUTING.md. The module table is in tools/tidy/modules.ts.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  defaultExports,
  determinismViolations,
  importCycles,
  importPathViolations,
  moduleViolations,
  sizeViolations,
  testImportViolations,
} from './tidy/rules.ts';
import { listFiles, ROOT, readSource, readSources } from './tidy/source.ts';

const sources = readSources();

test('the source files are found', () => {
  assert.ok(sources.length > 20, `only ${sources.length} files were found`);
});

test('a module imports only what the module table allows', () => {
  assert.deepEqual(moduleViolations(sources), []);
});

test('the product and the simulator import no test code', () => {
  assert.deepEqual(testImportViolations(sources), []);
});

test('test files, testing folders under src/ and everything in test/ are treated as test code', () => {
  const count = (path: string, specifier: string) =>
    testImportViolations([readSource(path, `import '${specifier}';`)]).length;
  assert.equal(count('src/log/x.ts', './y.test.ts'), 1);
  assert.equal(count('src/log/x.ts', './testing/y.ts'), 1);
  assert.equal(count('src/index.ts', './broker/api/testing/y.ts'), 1);
  assert.equal(count('sim/x.ts', '../test/harness/y.ts'), 1);
  assert.equal(count('sim/x.ts', '../src/raft/y.test.ts'), 1);
  assert.equal(count('sim/x.ts', '../src/raft/testing/y.ts'), 1);
  assert.equal(count('src/log/x.test.ts', './testing/y.ts'), 0);
  assert.equal(count('src/log/testing/x.ts', '../../../test/harness/y.ts'), 0);
});

test('every relative import has an extension and refers to an existing file', () => {
  assert.deepEqual(importPathViolations(sources), []);
});

test('there is no import cycle', () => {
  assert.deepEqual(importCycles(sources), []);
});

test('deterministic code uses no real clocks, randomness, timers or system APIs', () => {
  assert.deepEqual(determinismViolations(sources), []);
});

test('files and functions are within their size limits', () => {
  const files = new Map<string, number>();
  for (const path of listFiles(
    '{src,sim,bench,test,tools,examples}/**/*.{ts,mjs}',
    'native/**/*.{c,h}',
    'bench/**/*.c',
  )) {
    files.set(path, readFileSync(join(ROOT, path), 'utf8').split('\n').length - 1);
  }
  assert.deepEqual(sizeViolations(sources, files), []);
});

test('no file in src/, sim/, bench/ or test/ has a default export', () => {
  assert.deepEqual(defaultExports(sources), []);
});

test('every mutant still applies', () => {
  const broken = listFiles('sim/mutants/*.patch').filter((path) => {
    const { status } = spawnSync('git', ['apply', '--check', path], { cwd: ROOT });
    return status !== 0;
  });
  assert.deepEqual(broken, [], 'regenerate these patches against the current code');
});

test('the source rules detect violations', () => {
  const sourcesOf = (path: string, text: string) => [readSource(path, text)];
  assert.equal(moduleViolations(sourcesOf('src/log/x.ts', "import { a } from '../broker/y.ts';")).length, 1);
  assert.equal(
    moduleViolations(sourcesOf('src/raft/x.ts', "import { a } from '../io/node/clock.ts';")).length,
    1,
  );
  assert.equal(moduleViolations(sourcesOf('src/log/x.ts', "import { a } from '../../sim/y.ts';")).length, 1);
  assert.equal(
    importPathViolations(sourcesOf('src/log/x.ts', "import { a } from './no-such-file.js';")).length,
    1,
  );
  assert.equal(determinismViolations(sourcesOf('src/log/x.ts', "import fs from 'node:fs';")).length, 1);
  assert.equal(determinismViolations(sourcesOf('src/log/x.ts', 'const t = Date.now();')).length, 1);
  assert.equal(determinismViolations(sourcesOf('src/log/x.ts', 'setTimeout(() => 1, 5);')).length, 1);
  assert.equal(determinismViolations(sourcesOf('src/log/x.ts', 'const d = new Date();')).length, 1);
  assert.equal(
    determinismViolations(sourcesOf('src/log/x.ts', 'clock.setTimeout(5); const o = { process: 1 };')).length,
    0,
  );
  assert.equal(
    determinismViolations(sourcesOf('src/controller/x.ts', 'async function f() { await 1; }')).length,
    2,
  );
  assert.equal(
    sizeViolations(sourcesOf('src/log/x.ts', `function long() {\n${'1;\n'.repeat(70)}}`), new Map()).length,
    1,
  );
  const subtest = (lines: number) =>
    `test('a', async (t) => { await t.test('b', () => {\n${'1;\n'.repeat(lines)}}); });`;
  assert.equal(
    sizeViolations(sourcesOf('src/log/x.test.ts', subtest(50) + subtest(50)), new Map()).length,
    0,
  );
  assert.equal(sizeViolations(sourcesOf('src/log/x.test.ts', subtest(71)), new Map()).length, 1);
  assert.equal(sizeViolations([], new Map([['src/log/x.ts', 601]])).length, 1);
  assert.equal(defaultExports(sourcesOf('src/log/x.ts', 'export default 1;')).length, 1);
  assert.equal(defaultExports(sourcesOf('src/log/x.ts', 'export const a = 1;')).length, 0);
  const cycle = [
    readSource('src/log/a.ts', "import './b.ts';"),
    readSource('src/log/b.ts', "import './a.ts';"),
  ];
  assert.equal(importCycles(cycle).length, 1);
});
