/** SCRAM users. The gateway salts and hashes a password, so it is never sent to the cluster. */
import {
  describeScramCredentials,
  describeScramUsers,
  removeScramPassword,
  setScramPassword,
} from '../../../client/admin/scram-users.ts';
import { MIN_ITERATIONS, SCRAM_MECHANISMS, type ScramMechanism } from '../../../security/sasl/scram.ts';
import { userProblems } from '../../../security/unmatchable.ts';
import type { Caller } from '../../auth/caller.ts';
import { ApiError } from '../../http/api-error.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { onCluster } from '../authorize.ts';
import { Empty, ForceQuery } from '../common.ts';
import { refuseUnlessForced } from '../force.ts';
import { awaitPropagation } from '../propagation.ts';
import { ChangePasswordRequest, CreateUserRequest, DeleteUserQuery, User, UserList } from './model.ts';

type Credentials = User['credentials'];

const tag = 'Users';

export const USER_ROUTES: readonly Route[] = [
  jsonRoute({
    id: 'listUsers',
    method: 'GET',
    path: '/users',
    tag,
    summary: 'List SCRAM users and their mechanisms',
    response: UserList,
    async handle({ caller }) {
      const users = (await describeScramUsers(caller.admin, [])).map(({ user, credentials }) => ({
        name: user,
        credentials: sorted(credentials),
      }));
      return { users: users.sort((a, b) => (a.name < b.name ? -1 : 1)) };
    },
  }),
  jsonRoute({
    id: 'createUser',
    method: 'POST',
    path: '/users',
    tag,
    summary: 'Create a SCRAM user',
    query: ForceQuery,
    body: CreateUserRequest,
    authorize: onCluster('ALTER'),
    response: User,
    async handle({ caller, query, body }) {
      refuseUnlessForced(userProblems(body.name), query);
      if ((await credentialsOf(caller, body.name)).length > 0)
        throw new ApiError(409, 'USER_ALREADY_EXISTS', `User ${body.name} already exists`);
      return setPassword(caller, body, []);
    },
  }),
  jsonRoute({
    id: 'changePassword',
    method: 'PUT',
    path: '/users/password',
    tag,
    summary: "Change a SCRAM user's password",
    description: 'The old password stops working for every mechanism. Existing connections stay open.',
    body: ChangePasswordRequest,
    authorize: onCluster('ALTER'),
    response: User,
    async handle({ caller, body }) {
      const current = await credentialsOf(caller, body.name);
      if (current.length === 0) throw new ApiError(404, 'USER_NOT_FOUND', `User ${body.name} does not exist`);
      return setPassword(caller, body, current);
    },
  }),
  jsonRoute({
    id: 'deleteUser',
    method: 'DELETE',
    path: '/users',
    tag,
    summary: "Delete a SCRAM user's credentials",
    description: "The user's ACLs and quotas remain, and existing connections stay open.",
    query: DeleteUserQuery,
    response: Empty,
    async handle({ caller, query: { name, mechanism } }) {
      const current = await credentialsOf(caller, name);
      const kept = current.filter(
        (credential) => mechanism !== undefined && credential.mechanism !== mechanism,
      );
      if (kept.length === current.length)
        throw new ApiError(404, 'USER_NOT_FOUND', `User ${name} has no ${mechanism ?? 'SCRAM'} credentials`);
      await deleteOtherCredentials(caller, name, current, kept);
      return {};
    },
  }),
];

/** Kafka rejects a request that names a user twice, so each mechanism takes a request of its own. */
async function setPassword(
  caller: Caller,
  request: ChangePasswordRequest,
  current: Credentials,
): Promise<User> {
  const { name, password } = request;
  const credentials: Credentials = [];
  for (const mechanism of mechanismsNamed(request.mechanisms ?? current.map((each) => each.mechanism))) {
    const previous = current.find((credential) => credential.mechanism === mechanism.name);
    const iterations = request.iterations ?? previous?.iterations ?? MIN_ITERATIONS;
    await setScramPassword(caller.admin, name, password, {
      mechanism,
      iterations,
      secrets: caller.ports.secrets,
    });
    credentials.push({ mechanism: mechanism.name, iterations });
  }
  await deleteOtherCredentials(caller, name, current, credentials);
  return { name, credentials };
}

/** Leaves the user with only the `kept` credentials, and waits until the cluster reports them. */
async function deleteOtherCredentials(
  caller: Caller,
  name: string,
  current: Credentials,
  kept: Credentials,
): Promise<void> {
  const obsolete = current.filter(({ mechanism }) => !kept.some((each) => each.mechanism === mechanism));
  for (const mechanism of mechanismsNamed(obsolete.map((each) => each.mechanism)))
    await removeScramPassword(caller.admin, name, mechanism);
  const expected = JSON.stringify(sorted(kept));
  await awaitPropagation(caller, async () => JSON.stringify(await credentialsOf(caller, name)) === expected);
}

async function credentialsOf({ admin }: Caller, name: string): Promise<Credentials> {
  return sorted(await describeScramCredentials(admin, name));
}

function mechanismsNamed(names: readonly string[]): ScramMechanism[] {
  return SCRAM_MECHANISMS.filter(({ name }) => names.includes(name));
}

function sorted(credentials: Readonly<Credentials>): Credentials {
  return credentials.toSorted((a, b) => (a.mechanism < b.mechanism ? -1 : 1));
}
