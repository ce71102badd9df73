import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { logEventsPage, PAGE } from './generate-log-events.ts';
import { eventViolations, logStatementsOf, readDeclaredEvents, readLogStatements } from './log-statements.ts';
import { readSource } from './tidy/source.ts';

const statements = readLogStatements();

test('every log statement has a declared event code, and every code has one level and message', () => {
  assert.deepEqual(eventViolations(statements, readDeclaredEvents()), []);
});

test('docs/reference/log-events.md is up to date', () => {
  assert.equal(
    readFileSync(PAGE, 'utf8'),
    logEventsPage(statements),
    'run node tools/generate-log-events.ts',
  );
});

test('missing, undeclared, inconsistently used, malformed and unused codes are reported', () => {
  const valid = "logger.warn('A', { event: 'log.a' });";
  const check = (text: string, declared = ['log.a']): string =>
    eventViolations(logStatementsOf(readSource('src/log/x.ts', valid + text)), declared).join();
  assert.equal(check(valid), '');
  assert.equal(check("console.error('B'); logger.warn(line.message, line.fields);"), '');
  assert.match(check("this.#logger?.info('B');"), /need a literal/);
  assert.match(check("logger.info('B', { event });"), /need a literal/);
  assert.match(check("side.report('warn', 'B', { problem });"), /need a literal/);
  assert.match(check("logger.warn('B', { event: 'log.b' });"), /log\.b is not declared/);
  assert.match(
    check("const table = { 'log.b': { level: 'info', message: 'B' } };"),
    /log\.b is not declared/,
  );
  assert.match(check("logger.error('A', { event: 'log.a' });"), /different level or message/);
  assert.match(check('', ['log.a', 'logB']), /logB is not of the form.*logB is never logged/);
});
