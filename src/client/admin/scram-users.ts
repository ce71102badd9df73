import { ErrorCode } from '../../base/errors.ts';
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from '../../protocol/messages/alter-user-scram-credentials.ts';
import {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from '../../protocol/messages/describe-user-scram-credentials.ts';
import type { Secrets } from '../../io/secrets.ts';
import type { InputOf } from '../../protocol/schema.ts';
import type { Admin } from './admin.ts';
import { defineCall } from '../apis.ts';
import { ClientError, responseError } from '../client-error.ts';
import {
  randomSalt,
  saltPassword,
  SCRAM_MECHANISMS,
  type ScramMechanism,
} from '../../security/sasl/scram.ts';
import { WELL_KNOWN_PASSWORD } from '../../security/sasl/well-known-password.ts';

const DESCRIBE_USER_SCRAM_CREDENTIALS = defineCall(
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
);
const ALTER_USER_SCRAM_CREDENTIALS = defineCall(
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
);

/** A user and the SCRAM mechanisms for which it has credentials. */
export interface ScramUserInfo {
  readonly user: string;
  readonly credentials: readonly { readonly mechanism: string; readonly iterations: number }[];
}

export interface ScramPasswordOptions {
  readonly mechanism: ScramMechanism;
  readonly iterations: number;
  readonly secrets: Secrets;
}

/**
 * Describes the named users, or all users if `names` is empty.
 * @throws ClientError including when a named user does not exist.
 */
export async function describeScramUsers(admin: Admin, names: readonly string[]): Promise<ScramUserInfo[]> {
  // Null also selects all users, but Kafka 4.4.0 never responds to that if it denies the request.
  const users = names.map((name) => ({ name }));
  const { errorCode, errorMessage, results } = await admin.request(DESCRIBE_USER_SCRAM_CREDENTIALS, () => ({
    users,
  }));
  if (errorCode !== ErrorCode.NONE) throw responseError('describe users', errorCode, errorMessage);
  return results.map((result) => {
    if (result.errorCode !== ErrorCode.NONE)
      throw responseError(`describe user ${result.user}`, result.errorCode, result.errorMessage);
    const credentials = result.credentialInfos.map(({ mechanism, iterations }) => ({
      mechanism: SCRAM_MECHANISMS.find(({ id }) => id === mechanism)?.name ?? String(mechanism),
      iterations,
    }));
    return { user: result.user, credentials };
  });
}

/**
 * Returns an empty list for an unknown user.
 * @throws ClientError
 */
export async function describeScramCredentials(
  admin: Admin,
  user: string,
): Promise<ScramUserInfo['credentials']> {
  try {
    return (await describeScramUsers(admin, [user]))[0]?.credentials ?? [];
  } catch (error) {
    if (error instanceof ClientError && error.errorCode === ErrorCode.RESOURCE_NOT_FOUND) return [];
    throw error;
  }
}

/**
 * Creates or replaces a user's credential for one mechanism.
 * @throws ClientError including for the password with which brokers refuse a login
 */
export async function setScramPassword(
  admin: Admin,
  user: string,
  password: string,
  { mechanism, iterations, secrets }: ScramPasswordOptions,
): Promise<void> {
  const operation = `set the password of ${user}`;
  if (password === WELL_KNOWN_PASSWORD)
    throw responseError(
      operation,
      ErrorCode.UNACCEPTABLE_CREDENTIAL,
      "Brokers refuse logins with the default password of Bitnami's image. Choose another password.",
    );
  const salt = randomSalt(secrets);
  const saltedPassword = await saltPassword(secrets, mechanism.hash, password, { salt, iterations });
  const upsertion = { name: user, mechanism: mechanism.id, iterations, salt, saltedPassword };
  await alterCredentials(admin, operation, { deletions: [], upsertions: [upsertion] });
}

/**
 * Deletes a user's credential for one mechanism.
 * @throws ClientError
 */
export async function removeScramPassword(admin: Admin, user: string, { id }: ScramMechanism): Promise<void> {
  const request = { deletions: [{ name: user, mechanism: id }], upsertions: [] };
  await alterCredentials(admin, `remove the password of ${user}`, request);
}

async function alterCredentials(
  admin: Admin,
  operation: string,
  request: InputOf<typeof AlterUserScramCredentialsRequest>,
): Promise<void> {
  const { results } = await admin.requestForwarded(
    ALTER_USER_SCRAM_CREDENTIALS,
    () => request,
    (body) => body.results,
  );
  for (const { errorCode, errorMessage } of results)
    if (errorCode !== ErrorCode.NONE) throw responseError(operation, errorCode, errorMessage);
}
