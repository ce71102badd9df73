import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from './free-ports.ts';

test('a port that no node has bound is not handed out twice', async (t) => {
  const ports: number[] = [];
  // Without reservations, 500 draws would collide about ten times.
  for (let i = 0; i < 500; i++) {
    const release = new AbortController();
    t.after(() => release.abort());
    ports.push(...(await freePorts(1, release.signal)));
  }
  assert.equal(new Set(ports).size, ports.length);
});
