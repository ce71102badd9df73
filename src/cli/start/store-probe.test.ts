import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { VirtualDisk } from '../../../sim/virtual/disk.ts';
import { VirtualObjectStore } from '../../../sim/virtual/object-store.ts';
import { type ObjectStore, ObjectStoreError } from '../../io/object-store.ts';
import { probeStore } from './store-probe.ts';

const DENIED = new ObjectStoreError('denied', 'Access denied');
const FAULTS: readonly (readonly [Partial<ObjectStore>, string])[] = [
  [{}, ''],
  [{ put: () => () => undefined }, 'write unavailable'],
  [{ get: (_key, _range, done) => done(Buffer.from('other')) }, 'read unavailable'],
  [{ list: (_prefix, _after, done) => done([]) }, 'list unavailable'],
  [{ list: (_prefix, _after, done) => done(DENIED) }, 'list denied'],
  [{ delete: (_key, done) => done(DENIED) }, 'delete denied'],
];

test('the probe names the operation that hangs, fails or returns wrong data, and cleans up', async () => {
  for (const [fault, expected] of FAULTS) {
    const clock = new VirtualClock();
    const bucket = new VirtualObjectStore({ clock });
    const store: ObjectStore = bucket.client({ clock, disk: new VirtualDisk({ clock }) });
    const failures = await clock.drive(probeStore(Object.assign(store, fault), clock, 'key', 's3://b'));
    assert.equal(failures.map(({ operation, error }) => `${operation} ${error.code}`).join(), expected);
    assert.deepEqual(bucket.keys(), 'delete' in fault ? ['key'] : []);
  }
});
