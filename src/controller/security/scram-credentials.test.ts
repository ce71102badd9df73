import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ControllerHarness } from '../testing/controller-harness.ts';
import { ApiKey } from '../../protocol/api-keys.ts';

const SCRAM_SHA_256 = 1;
const SCRAM_SHA_512 = 2;
const UNKNOWN_MECHANISM = 3;
const KEY = Buffer.from('key');

function upsertion(
  name: string,
  overrides: { readonly mechanism?: number; readonly iterations?: number } = {},
) {
  const keys = { salt: KEY, saltedPassword: KEY, storedKey: KEY, serverKey: KEY };
  return { name, mechanism: SCRAM_SHA_256, iterations: 4096, ...keys, ...overrides };
}

/** Sends the request and returns the number of records written and the error code for each user. */
function alterCredentials(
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
  assert.deepEqual(
    alterCredentials(harness, { deletions: [], upsertions: [upsertion('anna'), upsertion('ben')] }),
    [2, { anna: ErrorCode.NONE, ben: ErrorCode.NONE }],
  );
  assert.deepEqual(
    alterCredentials(harness, {
      deletions: [
        { name: 'anna', mechanism: SCRAM_SHA_256 },
        { name: 'ben', mechanism: SCRAM_SHA_512 },
      ],
      upsertions: [upsertion('carla', { mechanism: SCRAM_SHA_512 })],
    }),
    [2, { anna: ErrorCode.NONE, ben: ErrorCode.RESOURCE_NOT_FOUND, carla: ErrorCode.NONE }],
  );
  assert.deepEqual([...harness.controller.image.scram.records.keys()].sort(), ['1:ben', '2:carla']);
});

test('each user is validated independently, with the same error codes as Kafka', () => {
  const harness = new ControllerHarness();
  assert.deepEqual(
    alterCredentials(harness, {
      deletions: [{ name: 'firstErrorWins', mechanism: UNKNOWN_MECHANISM }],
      upsertions: [
        upsertion('tooFewIterations', { iterations: 4095 }),
        upsertion('tooManyIterations', { iterations: 16_385 }),
        upsertion('unknownMechanism', { mechanism: UNKNOWN_MECHANISM }),
        upsertion(''),
        upsertion('duplicate'),
        upsertion('duplicate', { mechanism: SCRAM_SHA_512 }),
        upsertion('firstErrorWins'),
        upsertion('valid'),
      ],
    }),
    [
      1,
      {
        tooFewIterations: ErrorCode.UNACCEPTABLE_CREDENTIAL,
        tooManyIterations: ErrorCode.UNACCEPTABLE_CREDENTIAL,
        unknownMechanism: ErrorCode.UNSUPPORTED_SASL_MECHANISM,
        '': ErrorCode.UNACCEPTABLE_CREDENTIAL,
        duplicate: ErrorCode.DUPLICATE_RESOURCE,
        firstErrorWins: ErrorCode.UNSUPPORTED_SASL_MECHANISM,
        valid: ErrorCode.NONE,
      },
    ],
  );
});
