import assert from 'node:assert/strict';
import { test } from 'node:test';
import { API_KEYS, ApiKey, apiByKey } from './api-keys.ts';
import { FetchRequest, FetchResponse } from './messages/fetch.ts';

test('all 91 APIs are sorted by key and can be looked up by key', () => {
  assert.equal(API_KEYS.length, 91);
  const keys = API_KEYS.map((api) => api.key);
  assert.deepEqual(
    keys,
    [...keys].sort((a, b) => a - b),
  );
  for (const api of API_KEYS) assert.equal(apiByKey(api.key), api);
});

test('ApiKey has a constant for every API that matches its schema', () => {
  const constantName = (name: string) => name.replace(/\B(?=[A-Z])/g, '_').toUpperCase();
  assert.deepEqual(ApiKey, Object.fromEntries(API_KEYS.map(({ name, key }) => [constantName(name), key])));
});

test('removed and unassigned keys have no API', () => {
  for (const key of [-1, 4, 5, 6, 7, 95, 40000]) assert.equal(apiByKey(key), null);
});

test('an API description combines its schemas and flags', () => {
  assert.deepEqual(apiByKey(ApiKey.FETCH), {
    key: 1,
    name: 'Fetch',
    minVersion: 4,
    maxVersion: 18,
    flexibleFrom: 12,
    listeners: ['broker', 'controller'],
    latestVersionUnstable: false,
    forwardable: false,
    clusterAction: false,
    request: FetchRequest,
    response: FetchResponse,
  });
  assert.deepEqual(
    API_KEYS.filter((api) => api.latestVersionUnstable).map((api) => api.name),
    ['InitProducerId'],
  );
  assert.equal(apiByKey(ApiKey.CREATE_TOPICS)?.forwardable, true);
  assert.equal(apiByKey(ApiKey.VOTE)?.clusterAction, true);
  // SaslHandshake has no flexible version, so `flexibleFrom` is far above any real version.
  assert.ok((apiByKey(ApiKey.SASL_HANDSHAKE)?.flexibleFrom ?? 0) > 1000);
});

test('the request and response of each API have the same valid and flexible versions', () => {
  for (const { name, request, response } of API_KEYS) {
    assert.equal(response.name, `${name}Response`);
    assert.equal(request.versions, response.versions, name);
    assert.equal(request.flexible, response.flexible, name);
  }
});
