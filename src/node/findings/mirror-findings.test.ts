import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mirroringStatus } from '../testing/mirroring-status.ts';
import { backupFindings, mirrorFindings } from './mirror-findings.ts';

const HOUR_MS = 3_600_000;
const PROBLEM = { code: 'topic-exists', topic: 'b', message: 'b exists' };

test('brief retries, pauses and lag are no findings, nor are warnings', () => {
  const status = mirroringStatus(
    [{ state: 'retrying', problem: 'timeout' }, { state: 'paused' }, { lagMs: 900_000 }],
    {
      problems: [{ ...PROBLEM, severity: 'warning' }],
    },
  );
  assert.deepEqual(mirrorFindings(status, 7, HOUR_MS), []);
});

test('each partition is reported once, and only a stop is an error', () => {
  const status = mirroringStatus(
    [
      { state: 'stopped', problem: 'expired', lagMs: HOUR_MS },
      { state: 'retrying', problem: 'timeout', lagMs: 61_000 },
      { state: 'retrying', problem: 'denied', lagMs: HOUR_MS },
      { state: 'paused', lagMs: HOUR_MS },
      { mirror: 'other', topic: 'c', lagMs: HOUR_MS },
    ],
    { groupsSyncedMs: 0, problems: [{ ...PROBLEM, severity: 'blocker' }] },
  );
  assert.deepEqual(
    mirrorFindings(status, 7, HOUR_MS).map(
      ({ severity, code, message }) => `${severity} ${code}: ${message}`,
    ),
    [
      'error mirror_stopped: Mirror prod on broker 7 has stopped copying a:0 (expired).',
      'warning mirror_failing: Mirror prod on broker 7 cannot copy a:1,2 (denied).',
      'warning mirror_paused: Mirror prod on broker 7 has paused copying a:3 (60 minutes behind).',
      'warning mirror_lagging: Mirror other on broker 7 has not caught up with c:4 (60 minutes behind).',
      'warning mirror_blocked: Mirror prod on broker 7 has 1 blocker (b exists).',
      'warning mirror_group_offsets_stale: Mirror prod on broker 7 last copied all group offsets 60 minutes ago.',
    ],
  );
});

test('a backup is reported if it fails, or is overdue for its interval', () => {
  const status = {
    intervalMs: HOUR_MS,
    ageMs: 3 * HOUR_MS,
    failureCount: 1,
    uploadedBytes: 0,
    kept: [],
    problem: null,
  };
  assert.deepEqual(
    [{}, { ageMs: 4 * HOUR_MS }, { problem: { message: 'denied', sinceMs: 0 } }].map(
      (change) => backupFindings({ ...status, ...change }, 7)[0]?.code,
    ),
    [undefined, 'backup_overdue', 'backup_failing'],
  );
});
