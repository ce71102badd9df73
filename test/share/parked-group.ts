/** Share partition state that is stored by one broker and continued by another. */
import assert from 'node:assert/strict';
import type { ShareSessionClient } from './share-member.ts';

const PATIENT = { maxWaitMs: 20_000 };
/** Has four batches of five records. */
export const PARKED = 'parked';

/**
 * Leaves a group with its start inside a batch, completed ranges in the window, and different delivery
 * counts.
 */
export async function park(session: ShareSessionClient): Promise<void> {
  assert.equal(await session.fetch({ ...PATIENT, maxRecords: 15 }), '0-14');
  assert.equal(
    await session.acknowledge('accept 0-2, release 3-4, accept 5-7, reject 8, accept 10-14'),
    'NONE',
  );
  assert.equal(await session.fetch({ ...PATIENT, maxRecords: 1, shareAcquireMode: 1 }), '3#2');
  assert.equal(await session.acknowledge('release 3, release 9'), 'NONE');
  assert.equal(await session.close(), 'NONE');
}

/** Checks that a group is as `park` has left it, and completes it. */
export async function resume(session: ShareSessionClient): Promise<void> {
  const deliveries: string[] = [];
  while (!deliveries.at(-1)?.endsWith('19')) {
    const fetched = await session.fetch(PATIENT);
    assert.match(fetched, /^\d/, `after ${deliveries.join(' ')}`);
    deliveries.push(fetched);
  }
  assert.equal(deliveries.join(' '), '3#3 4#2 9#2 15-19');
  assert.equal(await session.acknowledge('accept 3-4, accept 9, accept 15-19'), 'NONE');
  assert.equal(await session.close(), 'NONE');
}
