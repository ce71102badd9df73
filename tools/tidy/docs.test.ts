import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  commentViolations,
  folderTableViolations,
  formatsViolations,
  lengthViolations,
  linkViolations,
  MAX_ADR_LINES,
  readCode,
  readPages,
  versionViolations,
} from './docs.ts';
import { MODULES } from './modules.ts';

const pages = readPages();

test('ADRs have at most 25 lines, and prose lines at most 110 columns', () => {
  assert.ok(pages.length > 10, `only ${pages.length} pages were found`);
  assert.deepEqual(lengthViolations(pages), []);
});

test('comment lines have at most 110 columns', () => {
  assert.deepEqual(commentViolations(readCode()), []);
});

test('links and paths in the docs refer to existing files and headings', () => {
  assert.deepEqual(linkViolations(pages), []);
});

test('the docs name releases by version, and artifacts by the version in package.json', () => {
  assert.deepEqual(versionViolations(pages), []);
});

test('comments refer only to existing sections of docs/internals/formats.md', () => {
  const code = readCode();
  assert.ok(
    code.some(({ text }) => /formats(\.md)? §\d/.test(text)),
    'no references to docs/internals/formats.md were found',
  );
  assert.deepEqual(formatsViolations(code, pages), []);
});

test('ARCHITECTURE.md lists the folders with their allowed imports', () => {
  assert.deepEqual(folderTableViolations(pages), []);
});

test('the documentation rules detect violations', () => {
  const adr = (text: string) => [{ path: 'docs/internals/adr/0001-x.md', text }];
  assert.equal(lengthViolations(adr('a\n'.repeat(MAX_ADR_LINES))).length, 0);
  assert.equal(lengthViolations(adr('a\n'.repeat(MAX_ADR_LINES + 1))).length, 1);
  const long = 'a'.repeat(111);
  assert.equal(lengthViolations(adr(long)).length, 1);
  assert.equal(lengthViolations(adr(`| ${long} |\n\`\`\`sh\n${long}\n\`\`\``)).length, 0);
  assert.equal(lengthViolations(adr('a'.repeat(110))).length, 0);
  const code = (text: string) => [{ path: 'src/log/x.ts', text }];
  assert.equal(commentViolations(code(`// ${'word '.repeat(22)}`)).length, 1);
  assert.equal(commentViolations(code(` * ${'word '.repeat(22)}`)).length, 1);
  assert.equal(commentViolations(code(` *     ${'word '.repeat(22)}`)).length, 0);
  assert.equal(linkViolations(adr('[a](../no-such-page.md#part) and [b](0000-none.md)')).length, 2);
  assert.equal(
    linkViolations(adr('[a](../../../README.md#part), [b](https://kafka.apache.org), [c](#d-ef)\n# D `e.f`'))
      .length,
    0,
  );
  assert.equal(linkViolations(adr('`src/no-such-folder/` and `src/log/`')).length, 1);
  assert.equal(linkViolations(adr('[c](#d)\n```sh\n# d\n```')).length, 1);
  assert.equal(versionViolations(adr('odradek-0.1.0.tgz, odradek:0.2.0, `9546be5` and 0.3.0')).length, 3);
  assert.equal(versionViolations([{ path: 'CHANGELOG.md', text: '\n## 0.1.0\n' }]).length, 1);
  assert.equal(folderTableViolations([]).length, Object.keys(MODULES).length);
  const formats = [{ path: 'docs/internals/formats.md', text: '## 9. Nine\n\n## 29. Twenty-nine\n' }];
  const comment = (text: string) => [{ path: 'src/log/x.ts', text: `/** ${text} */` }];
  // The section numbers are interpolated so that the rule does not flag this file itself.
  assert.equal(formatsViolations(comment(`See formats.md ${'§9, §29'}.`), formats).length, 0);
  assert.equal(
    formatsViolations(comment(`See formats ${'§9 and §33'}, formats ${'§2'}.`), formats).length,
    2,
  );
});
