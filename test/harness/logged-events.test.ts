import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLogger } from '../../src/base/logger.ts';
import { eventOf } from './logged-events.ts';

test('eventOf reads the code in every output format and ignores field values that look like one', () => {
  for (const style of [{ format: 'json' }, { format: 'human' }, { format: 'human', color: true }] as const) {
    const lines: string[] = [];
    const logger = createLogger({ sink: (line) => lines.push(line), wallMs: () => 0, ...style });
    logger.info('Ready', { event: 'node.ready', clientId: 'a event=log.offline' });
    logger.info('Ready', { clientId: 'a event=log.offline' });
    assert.deepEqual(lines.map(eventOf), ['node.ready', undefined]);
  }
});
