import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulateRaft } from './run.ts';

/**
 * Situations that at least one seed must reach, each with the trace line that shows it. The simulator cannot
 * find bugs in states it never reaches.
 */
const EXPECTED_COVERAGE: Readonly<Record<string, RegExp>> = {
  'leader change': /leads epoch [2-9]/,
  'log truncation': /truncates to/,
  'snapshot fetch': /installs snapshot/,
  'log start offset advance': /drops the log/,
  'voter added': /appends KRAFT_VOTERS \{1:.*2:.*3:.*4:/,
  'voter removed': /appends KRAFT_VOTERS \{(1|2):[^,]*, [23]:[^,]*\}/,
  'disk loss': /loses its disk/,
  'write failure': /a write failed/,
  'loss of leadership': /stops leading epoch \d+/,
  'power failure': /loses power/,
};

test('the scenarios reach every situation they are meant to cover', () => {
  const missing = new Map(Object.entries(EXPECTED_COVERAGE));
  for (let seed = 1; seed <= 120 && missing.size > 0; seed++) {
    simulateRaft({
      seed,
      print: (line) => {
        for (const [situation, pattern] of missing) if (pattern.test(line)) missing.delete(situation);
      },
    });
  }
  assert.deepEqual([...missing.keys()], []);
});

test('some seeds upgrade a static quorum to a dynamic one, and some request voter changes at kraft.version 1', () => {
  let upgraded = 0;
  let changed = 0;
  for (let seed = 1; seed <= 60; seed++) {
    let isUpgraded = false;
    const { scenario } = simulateRaft({
      seed,
      scenario: 'membership',
      print: (line) => {
        isUpgraded ||= /appends KRAFT_VERSION 1/.test(line);
        if (isUpgraded && /receives a request to (add|remove)/.test(line)) changed++;
      },
    });
    if (scenario.cluster.kraftVersion === 0 && isUpgraded) upgraded++;
  }
  assert.ok(upgraded > 0 && changed > 0, `${upgraded} upgrades, ${changed} changes`);
});
