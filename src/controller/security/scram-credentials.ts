import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import { hasScramCredentials } from '../../metadata/features/metadata-version.ts';
import { scramKey } from '../../metadata/record-table.ts';
import type { ControllerContext } from '../controller-context.ts';
import { type ApiError, apiError, type ControllerResult } from '../controller-request.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';

type Request = ControllerApis[typeof ApiKey.ALTER_USER_SCRAM_CREDENTIALS]['request'];

/** Keys that the server derives from the salted password before passing the request to the controller. */
interface DerivedKeys {
  readonly storedKey?: Buffer;
  readonly serverKey?: Buffer;
}

/** Protocol codes for SCRAM-SHA-256 and SCRAM-SHA-512. */
const MECHANISMS = [1, 2];
const MIN_ITERATIONS = 4096;
const MAX_ITERATIONS = 16_384;

/**
 * Handles AlterUserScramCredentials. Users are processed independently, and each may appear only once per
 * request.
 */
export function alterScramCredentials(
  { state }: ControllerContext,
  { deletions, upsertions }: Request,
): ControllerResult<ControllerApis[typeof ApiKey.ALTER_USER_SCRAM_CREDENTIALS]['response']> {
  const { features, scram } = state.image;
  const isSupported = hasScramCredentials(features.metadataVersion);
  const outcomes = new Map<string, MetadataRecord | ApiError>();
  const addOutcome = (name: string, mechanism: number, outcome: () => MetadataRecord | ApiError): void => {
    const previous = outcomes.get(name);
    // A user's first error is the one reported. A second operation after a valid one fails as a duplicate.
    if (previous !== undefined && 'errorCode' in previous) return;
    outcomes.set(
      name,
      (previous === undefined ? null : apiError(ErrorCode.DUPLICATE_RESOURCE, DUPLICATE_USER_MESSAGE)) ??
        (isSupported ? null : apiError(ErrorCode.UNSUPPORTED_VERSION, UNSUPPORTED_VERSION_MESSAGE)) ??
        validateUserAndMechanism(name, mechanism) ??
        outcome(),
    );
  };
  for (const { name, mechanism } of deletions)
    addOutcome(name, mechanism, () =>
      scram.records.get(scramKey({ name, mechanism })) === undefined
        ? apiError(ErrorCode.RESOURCE_NOT_FOUND, 'Attempt to delete a user credential that does not exist')
        : metadataRecord('RemoveUserScramCredentialRecord', { name, mechanism }),
    );
  for (const upsertion of upsertions)
    addOutcome(upsertion.name, upsertion.mechanism, () => upsertionRecord(upsertion));
  const results = [...outcomes].map(([user, outcome]) => ({
    user,
    ...('errorCode' in outcome ? outcome : apiError(ErrorCode.NONE)),
  }));
  const records = [...outcomes.values()].flatMap((outcome) => ('errorCode' in outcome ? [] : [outcome]));
  return { records, isAtomic: true, response: { throttleTimeMs: 0, results } };
}

const DUPLICATE_USER_MESSAGE = 'A user credential cannot be altered twice in the same request';
const UNSUPPORTED_VERSION_MESSAGE = 'The current metadata.version does not support SCRAM';

function validateUserAndMechanism(name: string, mechanism: number): ApiError | null {
  if (name === '') return apiError(ErrorCode.UNACCEPTABLE_CREDENTIAL, 'Username must not be empty');
  if (!MECHANISMS.includes(mechanism))
    return apiError(ErrorCode.UNSUPPORTED_SASL_MECHANISM, 'Unknown SCRAM mechanism');
  return null;
}

function upsertionRecord(upsertion: Request['upsertions'][number] & DerivedKeys): MetadataRecord | ApiError {
  const { name, mechanism, salt, iterations, storedKey, serverKey } = upsertion;
  if (iterations < MIN_ITERATIONS) return apiError(ErrorCode.UNACCEPTABLE_CREDENTIAL, 'Too few iterations');
  if (iterations > MAX_ITERATIONS) return apiError(ErrorCode.UNACCEPTABLE_CREDENTIAL, 'Too many iterations');
  assert(storedKey !== undefined && serverKey !== undefined, 'the server must derive the SCRAM keys');
  return metadataRecord('UserScramCredentialRecord', {
    name,
    mechanism,
    salt: Buffer.from(salt),
    storedKey,
    serverKey,
    iterations,
  });
}
