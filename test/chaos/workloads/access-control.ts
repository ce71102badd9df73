/** The users of a SASL cluster: one for the third-party clients and one that has no ACLs. */
import { ErrorCode } from '../../../src/base/errors.ts';
import { nodeSecrets } from '../../../src/io/node/node-secrets.ts';
import { operationByName } from '../../../src/security/acl/acl-names.ts';
import { AclPattern, createAcls } from '../../../src/client/admin/acls.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { METADATA } from '../../../src/client/apis.ts';
import { ClientError } from '../../../src/client/client-error.ts';
import type { ClientPorts } from '../../../src/client/cluster.ts';
import { SCRAM_MECHANISMS, type ScramMechanism } from '../../../src/security/sasl/scram.ts';
import { setScramPassword } from '../../../src/client/admin/scram-users.ts';
import { PLAIN_USER, type ScramCredentials, scramSecurity } from '../../harness/cluster/sasl-listeners.ts';
import { sleep, retryUntilPasses } from '../../harness/wait.ts';
import type { Testbed } from '../testbed.ts';
import type { History } from '../history.ts';
import { JAVA_CLIENT_ID } from './third-party-transactions.ts';

/** Allowed to read and write the topics of the third-party clients. */
export const WRITER: ScramCredentials = { mechanism: 'SCRAM-SHA-512', ...PLAIN_USER };
const UNAUTHORIZED_USER: ScramCredentials = { ...WRITER, username: 'outsider', password: 'o-secret' };

/** ACL resource type codes. */
const RESOURCE = { topic: 2, group: 3, transactionalId: 5 } as const;
const PROTECTED_TOPIC = 'records';
const PAUSE_MS = 500;
const TIMEOUT_MS = 2_000;

/** Creates both users and the writer's ACLs, and waits until every broker has them. */
export async function createUsers(
  ports: ClientPorts,
  testbed: Testbed,
  topics: readonly string[],
): Promise<void> {
  const mechanism = SCRAM_MECHANISMS.find(({ name }) => name === WRITER.mechanism) as ScramMechanism;
  const resources = [
    ...topics.map((resourceName) => ({ resourceType: RESOURCE.topic, resourceName })),
    { resourceType: RESOURCE.group, resourceName: JAVA_CLIENT_ID },
    { resourceType: RESOURCE.transactionalId, resourceName: JAVA_CLIENT_ID },
  ];
  const acls = resources.flatMap((resource) =>
    ['read', 'write'].map((operation) => ({
      ...resource,
      patternType: AclPattern.LITERAL,
      principal: `User:${WRITER.username}`,
      host: '*',
      operation: operationByName(operation) as number,
      permission: 'allow' as const,
    })),
  );
  await testbed.withAdmin(async (admin) => {
    for (const error of await createAcls(admin, acls)) if (error !== null) throw error;
    for (const { username, password } of [WRITER, UNAUTHORIZED_USER])
      await setScramPassword(admin, username, password, {
        mechanism,
        iterations: 4096,
        secrets: nodeSecrets,
      });
  });
  // Authentication succeeds once the broker has the last credential, which was created after the ACLs.
  for (const address of testbed.saslBootstrap) await retryUntilPasses(() => visibleTopics(ports, address));
}

/** Continuously checks that every broker, even one that has just started, denies a user without ACLs. */
export class UnauthorizedClient {
  #isStopped = false;
  deniedCount = 0;

  constructor(ports: ClientPorts, testbed: Testbed, history: History) {
    for (const address of testbed.saslBootstrap) void this.#run(ports, address, history);
  }

  close(): void {
    this.#isStopped = true;
  }

  async #run(ports: ClientPorts, address: string, history: History): Promise<void> {
    while (!this.#isStopped) {
      try {
        const visible = await visibleTopics(ports, address);
        if (visible.length === 0) this.deniedCount++;
        else history.report('a user without ACLs is denied', `${address} described ${visible.join(', ')}`);
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        if (error.errorCode === ErrorCode.SASL_AUTHENTICATION_FAILED)
          history.report('valid credentials are accepted', error.message);
      }
      await sleep(PAUSE_MS);
    }
  }
}

/**
 * Requests the protected topic's metadata as the unauthorized user, and returns the topics that were not
 * denied.
 */
async function visibleTopics(ports: ClientPorts, address: string): Promise<(string | null)[]> {
  const security = scramSecurity(UNAUTHORIZED_USER);
  const admin = new Admin(ports, { bootstrap: [address], security, timeoutMs: TIMEOUT_MS });
  try {
    const request = { topics: [{ name: PROTECTED_TOPIC }], allowAutoTopicCreation: false };
    const { topics } = await admin.request(METADATA, () => request);
    const allowed = topics.filter(({ errorCode }) => errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED);
    return allowed.map(({ name }) => name);
  } finally {
    admin.close();
  }
}
