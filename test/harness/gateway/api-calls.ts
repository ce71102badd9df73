/** Typed calls to an in-process gateway, and a secured broker with one restricted user. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { z } from 'zod';
import { type AclBinding, AclPattern, createAcls } from '../../../src/client/admin/acls.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { ErrorBody } from '../../../src/gateway/api/common.ts';
import { Broker, type StartOptions } from '../../../src/index.ts';
import { operationByName } from '../../../src/security/acl/acl-names.ts';
import { realPorts } from '../clients/real-ports.ts';
import { reservePorts } from '../system/port-reservation.ts';
import { startTestGateway } from './in-process.ts';

type Gateway = Awaited<ReturnType<typeof startTestGateway>>;
type Grant = readonly [resource: keyof typeof RESOURCE_TYPES, name: string, operation: string];

const RESOURCE_TYPES = { topic: 2, group: 3, cluster: 4, transactionalId: 5 } as const;

export class ApiCalls {
  readonly #gateway: Gateway;
  readonly #headers: Readonly<Record<string, string>>;

  constructor(gateway: Gateway, headers: Readonly<Record<string, string>> = {}) {
    this.#gateway = gateway;
    this.#headers = headers;
  }

  /** Asserts success, and that the response matches `schema`. A request is written as `GET /topics`. */
  async ok<T>(schema: z.ZodType<T>, request: string, body?: unknown): Promise<T> {
    const response = await this.#send(request, body);
    assert.equal(response.status, 200, `${request}: ${JSON.stringify(response.body)}`);
    return schema.parse(response.body);
  }

  /** Asserts that `STATUS CODE: message` matches `expected`. */
  async fails(expected: RegExp, request: string, body?: unknown): Promise<void> {
    const response = await this.#send(request, body);
    const error = ErrorBody.safeParse(response.body).data?.error;
    assert.match(`${response.status} ${error?.code}: ${error?.message}`, expected);
  }

  #send(request: string, body: unknown): ReturnType<Gateway['api']> {
    const [method = '', path = ''] = request.split(' ');
    return this.#gateway.api(method, path, body, this.#headers);
  }
}

/** Returns a broker, its address for super users, and the API as a user with only `grants`. */
export async function startRestricted(
  t: TestContext,
  topics: NonNullable<StartOptions['topics']>,
  grants: readonly Grant[],
): Promise<{ readonly broker: Broker; readonly bootstrap: string; readonly api: ApiCalls }> {
  const [plainPort, saslPort] = await reservePorts(2);
  const broker = await Broker.start({
    topics,
    settings: {
      listeners: `PLAINTEXT://127.0.0.1:${plainPort},SASL_PLAINTEXT://127.0.0.1:${saslPort}`,
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_limited="secret";',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'offsets.topic.num.partitions': 1,
    },
  });
  const properties = { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'PLAIN' };
  const gateway = await startTestGateway({ bootstrap: `127.0.0.1:${saslPort}`, properties });
  const bootstrap = `127.0.0.1:${plainPort}`;
  const { ports, close } = realPorts();
  const admin = new Admin(ports, { bootstrap: [bootstrap] });
  t.after(async () => {
    admin.close();
    await close();
    await gateway.close();
    await broker.close();
  });
  for (const error of await createAcls(admin, grants.map(toBinding))) assert.ifError(error);
  return {
    broker,
    bootstrap,
    api: new ApiCalls(gateway, { Authorization: `Basic ${btoa('limited:secret')}` }),
  };
}

function toBinding([resource, resourceName, operation]: Grant): AclBinding {
  return {
    resourceType: RESOURCE_TYPES[resource],
    resourceName,
    patternType: AclPattern.LITERAL,
    principal: 'User:limited',
    host: '*',
    operation: operationByName(operation) ?? assert.fail(operation),
    permission: 'allow',
  };
}
