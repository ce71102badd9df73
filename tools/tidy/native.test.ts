import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { nativeViolations } from './native.ts';
import { listFiles, ROOT } from './source.ts';

test("the addon's dependencies are one-way", () => {
  const files = new Map<string, string>();
  for (const path of listFiles('native/**/*.{c,h}')) {
    if (path.startsWith('native/fuzz/')) continue;
    files.set(path.slice('native/'.length), readFileSync(join(ROOT, path), 'utf8'));
  }
  assert.ok(files.has('net/reactor.c'));
  assert.deepEqual(nativeViolations(files), []);
});

test('includes, calls and variables are dependencies, but comments, strings and members are not', () => {
  const violationsOf = (path: string, text: string): string[] =>
    nativeViolations(
      new Map([
        ['net/a.c', '#include "b.h"\nstruct table table;\nchar *run(int a,\n          int b) {}'],
        [path, text],
      ]),
    );
  for (const text of ['#include "a.h"', '  run(1, 2);', '  return &table;'])
    assert.deepEqual(violationsOf('net/b.c', text), ['net/a → net/b → net/a']);
  assert.deepEqual(violationsOf('net/b.c', '  job->run("run");  // run'), []);
  assert.deepEqual(violationsOf('tls/c.h', '#include "../net/a.h"'), ['tls/c must not use net/a']);
});
