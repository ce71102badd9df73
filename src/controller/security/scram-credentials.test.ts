import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ControllerHarness } from '../testing/controller-harness.ts';
import { ApiKey } from '../../protocol/api-keys.ts';

const KEY = Buffer.from('key');

function upsertion(
  name: string,
  overrides: { readonly mechanism?: number; readonly iterations?: number } = {},
) {
  const keys = { salt: KEY, saltedPassword: KEY, storedKey: KEY, serverKey: KEY };
  return { name, mechanism: 1, iterations: 4096, ...keys, ...overrides };
}

/** Sends the request and returns the number of records written and the error code for each user. */
function codes(
  harness: ControllerHarness,
  request: Parameters<typeof harness.send<typeof ApiKey.ALTER_USER_SCRAM_CREDENTIALS>>[1],
) {
  const { records, response } = harness.send(ApiKey.ALTER_USER_SCRAM_CREDENTIALS, request);
  return [
    records.length,
    Object.fromEntries(response.results.map(({ user, errorCode }) => [user, errorCode])),
  ];
}

test('credentials are set and removed, and removing a missing credential fails', () => {
  const harness = new ControllerHarness();
  assert.deepEqual(codes(harness, { deletions: [], upsertions: [upsertion('anna'), upsertion('ben')] }), [
    2,
    { anna: ErrorCode.NONE, ben: ErrorCode.NONE },
  ]);
  assert.deepEqual(
    codes(harness, {
      deletions: [
        { name: 'anna', mechanism: 1 },
        { name: 'ben', mechanism: 2 },
      ],
      upsertions: [upsertion('carla', { mechanism: 2 })],
    }),
    [2, { anna: ErrorCode.NONE, ben: ErrorCode.RESOURCE_NOT_FOUND, carla: ErrorCode.NONE }],
  );
  assert.deepEqual([...harness.controller.image.scram.records.keys()].sort(), ['1:ben', '2:carla']);
});

test('each user is validated independently, with the same error codes as Kafka', () => {
  const harness = new ControllerHarness();
  assert.deepEqual(
    codes(harness, {
      deletions: [{ name: 'twice', mechanism: 3 }],
      upsertions: [
        upsertion('few', { iterations: 4095 }),
        upsertion('many', { iterations: 16_385 }),
        upsertion('odd', { mechanism: 3 }),
        upsertion(''),
        upsertion('double'),
        upsertion('double', { mechanism: 2 }),
        upsertion('twice'),
        upsertion('good'),
      ],
    }),
    [
      1,
      {
        few: ErrorCode.UNACCEPTABLE_CREDENTIAL,
        many: ErrorCode.UNACCEPTABLE_CREDENTIAL,
        odd: ErrorCode.UNSUPPORTED_SASL_MECHANISM,
        '': ErrorCode.UNACCEPTABLE_CREDENTIAL,
        double: ErrorCode.DUPLICATE_RESOURCE,
        twice: ErrorCode.UNSUPPORTED_SASL_MECHANISM,
        good: ErrorCode.NONE,
      },
    ],
  );
});
