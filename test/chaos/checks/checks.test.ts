import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AssertionFailure } from '../../../src/base/assert.ts';
import { createLogger, type LogFields, type LogLevel } from '../../../src/base/logger.ts';
import { expectErrors } from '../../harness/error-guard.ts';
import { DEFAULT_TIMEOUTS } from '../timeouts.ts';
import { availabilityViolations, type Victims } from './availability.ts';
import { HEALTHY, isUnexplained } from './node-logs.ts';

const KILLED: Victims = new Map([[1, { recovery: 'fencing' }]]);

function violatedInvariants(
  victims: Victims,
  replicas: number[],
  longestMs: number,
  fenced: number[] = [],
): string[] {
  const outages = [{ name: 'probes-0', replicas, longestMs, currentMs: 0 }];
  const violations = availabilityViolations({ outages, fenced: new Set(fenced) }, victims, DEFAULT_TIMEOUTS);
  return violations.map(([invariant]) => invariant);
}

function logLine(level: LogLevel, message: string, fields?: LogFields): string {
  let written = '';
  createLogger({ sink: (line) => (written = line), wallMs: () => 0, format: 'json' })[level](message, fields);
  return written;
}

test('only partitions with a replica on the faulty broker may be unavailable until it is fenced', () => {
  assert.deepEqual(violatedInvariants(KILLED, [1, 2, 3], 12_000), []);
  assert.deepEqual(violatedInvariants(KILLED, [2, 3], 12_000), [
    'a partition with healthy replicas stays writable',
  ]);
  assert.deepEqual(violatedInvariants(KILLED, [1, 2, 3], 30_000), [
    'a partition recovers from a faulty replica in time',
  ]);
});

test('a graceful restart must not wait for the session timeout', () => {
  assert.equal(violatedInvariants(new Map([[1, { recovery: 'handover' }]]), [1, 2, 3], 9_000).length, 1);
});

test('a partition with two faulty replicas or a single replica need not recover', () => {
  assert.deepEqual(
    violatedInvariants(new Map([...KILLED, [2, { recovery: 'fencing' }]]), [1, 2, 3], 99_000),
    [],
  );
  assert.deepEqual(violatedInvariants(KILLED, [1], 99_000), []);
});

test('only a broker whose fault interrupts its heartbeats may be fenced', () => {
  assert.deepEqual(violatedInvariants(KILLED, [1], 0, [1]), []);
  assert.deepEqual(violatedInvariants(KILLED, [1], 0, [1, 2]), ['no healthy broker is fenced']);
  assert.equal(
    violatedInvariants(new Map([[1, { recovery: null, keepsSession: true }]]), [1], 0, [1]).length,
    1,
  );
});

test('a storage fault explains a logged error, but never a failed assertion or a TypeError', () => {
  // The `AssertionFailure` below is logged on purpose.
  expectErrors(/offsets increase/);
  const broken = { hasBrokenStorage: true, mayHaveLostQuorum: true };
  const offline = logLine('error', 'Log directory is offline');
  assert.equal(isUnexplained(offline, HEALTHY), true);
  assert.equal(isUnexplained(offline, { ...HEALTHY, mayHaveLostQuorum: true }), true);
  assert.equal(isUnexplained(offline, broken), false);
  assert.equal(isUnexplained(logLine('warn', 'Fetch failed'), HEALTHY), false);
  for (const error of [new AssertionFailure('offsets increase'), new TypeError('undefined')])
    assert.equal(isUnexplained(logLine('warn', 'Request failed', { error }), broken), true);
});
