import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsFrom } from '../../config/settings.ts';
import { withHost } from './bind-host.ts';

function bind(listeners: string, host: string): (string | undefined)[] {
  const given = { listeners, 'controller.listener.names': 'c', 'odradek.admin.host': 'own' };
  const settings = withHost(settingsFrom(given, 'test'), host);
  return ['listeners', 'odradek.console.host', 'odradek.admin.host'].map((name) => settings.get(name)?.text);
}

test('--host applies to the broker listeners but not to the HTTP servers', () => {
  assert.deepEqual(bind('A://x:1,B://x:2,C://y:3', '::1'), [
    'A://[::1]:1,B://[::1]:2,C://y:3',
    undefined,
    'own',
  ]);
  assert.deepEqual(bind('A://x:1', '0.0.0.0'), ['A://:1', undefined, 'own']);
});

test('--host rejects a port, an empty value and listeners on different addresses', () => {
  for (const host of ['h:9092', '']) assert.throws(() => bind('A://x:1', host), /invalid --host/);
  assert.throws(() => bind('A://x:1,B://y:2', 'h'), /different addresses/);
});
