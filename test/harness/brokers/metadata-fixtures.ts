/** Creates and describes every kind of KRaft metadata through the public APIs. */
import assert from 'node:assert/strict';
import { apiByKey } from '../../../src/protocol/api-keys.ts';
import {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from '../../../src/protocol/messages/alter-client-quotas.ts';
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from '../../../src/protocol/messages/alter-user-scram-credentials.ts';
import { CreateAclsRequest, CreateAclsResponse } from '../../../src/protocol/messages/create-acls.ts';
import {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from '../../../src/protocol/messages/create-delegation-token.ts';
import { CreateTopicsRequest, CreateTopicsResponse } from '../../../src/protocol/messages/create-topics.ts';
import { DeleteAclsRequest, DeleteAclsResponse } from '../../../src/protocol/messages/delete-acls.ts';
import { DeleteTopicsRequest, DeleteTopicsResponse } from '../../../src/protocol/messages/delete-topics.ts';
import { DescribeAclsRequest, DescribeAclsResponse } from '../../../src/protocol/messages/describe-acls.ts';
import {
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
} from '../../../src/protocol/messages/describe-client-quotas.ts';
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from '../../../src/protocol/messages/describe-configs.ts';
import {
  DescribeDelegationTokenRequest,
  DescribeDelegationTokenResponse,
} from '../../../src/protocol/messages/describe-delegation-token.ts';
import {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from '../../../src/protocol/messages/describe-user-scram-credentials.ts';
import {
  ExpireDelegationTokenRequest,
  ExpireDelegationTokenResponse,
} from '../../../src/protocol/messages/expire-delegation-token.ts';
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../../src/protocol/messages/incremental-alter-configs.ts';
import { MetadataRequest, MetadataResponse } from '../../../src/protocol/messages/metadata.ts';
import {
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
} from '../../../src/protocol/messages/sasl-authenticate.ts';
import {
  SaslHandshakeRequest,
  SaslHandshakeResponse,
} from '../../../src/protocol/messages/sasl-handshake.ts';
import type { InputOf, MessageOf, MessageSpec } from '../../../src/protocol/schema.ts';
import { TestClient } from '../../broker/helpers/test-client.ts';
import { realPorts } from '../clients/real-ports.ts';
import { eventually } from '../wait.ts';

/** The user of the SASL listener. */
export const SASL_USER = { name: 'admin', password: 'spool-of-thread' };

// Config resource types. ACLs use the same code for topics.
const TOPIC = 2;
const BROKER = 4;
const CLIENT_METRICS = 16;
const GROUP = 32;
const CONFIG_OPERATION = { SET: 0, DELETE: 1 } as const;
const SCRAM_SHA_256 = 1;
/** Protocol codes of ACL fields. `ANY` matches every value in a filter. */
const ACL = { ANY: 1, PREFIXED: 4, READ: 3, ALLOW: 3 } as const;

/** Selects the broker's default replication factor. */
const DEFAULT_REPLICATION_FACTOR = -1;

/** Runs `action` with a client connected to a loopback port, optionally authenticated as `SASL_USER`. */
export async function withClient<T>(
  port: number,
  action: (client: TestClient) => Promise<T>,
  useSasl = false,
): Promise<T> {
  const { ports, close } = realPorts();
  const client = new TestClient(ports.network, { host: '127.0.0.1', port });
  try {
    await client.open();
    if (useSasl) await authenticate(client);
    return await action(client);
  } finally {
    client.close();
    await close();
  }
}

async function authenticate(client: TestClient): Promise<void> {
  const { name, password } = SASL_USER;
  await callLatest(client, SaslHandshakeRequest, SaslHandshakeResponse, { mechanism: 'PLAIN' });
  const response = await callLatest(client, SaslAuthenticateRequest, SaslAuthenticateResponse, {
    authBytes: Buffer.from(`\0${name}\0${password}`),
  });
  assert.equal(response.errorCode, 0);
}

/** Sends a request in the latest version of its API. */
export async function callLatest<Q extends MessageSpec, R extends MessageSpec>(
  client: TestClient,
  request: Q,
  response: R,
  body: InputOf<Q>,
): Promise<MessageOf<R>> {
  const version = apiByKey(request.apiKey ?? -1)?.maxVersion ?? -1;
  return await client.call({ request, response }, version, body);
}

export async function createTopics(
  client: TestClient,
  names: readonly string[],
  configs: Readonly<Record<string, string>> = {},
  partitions = 3,
): Promise<void> {
  const response = await callLatest(client, CreateTopicsRequest, CreateTopicsResponse, {
    topics: names.map((name) => ({
      name,
      numPartitions: partitions,
      replicationFactor: DEFAULT_REPLICATION_FACTOR,
      assignments: [],
      configs: Object.entries(configs).map(([config, value]) => ({ name: config, value })),
    })),
    timeoutMs: 30_000,
    validateOnly: false,
  });
  assert.deepEqual(
    response.topics.map(({ errorCode }) => errorCode),
    names.map(() => 0),
  );
}

export async function deleteTopic(client: TestClient, name: string): Promise<void> {
  const response = await callLatest(client, DeleteTopicsRequest, DeleteTopicsResponse, {
    topics: [{ name }],
    timeoutMs: 30_000,
  });
  assert.equal(response.responses[0]?.errorCode, 0);
}

/** Sets a config of a resource, or deletes it if `value` is null. */
export async function setConfig(
  client: TestClient,
  resource: readonly [type: number, name: string],
  name: string,
  value: string | null,
): Promise<void> {
  const response = await callLatest(client, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, {
    resources: [
      {
        resourceType: resource[0],
        resourceName: resource[1],
        configs: [
          { name, configOperation: value === null ? CONFIG_OPERATION.DELETE : CONFIG_OPERATION.SET, value },
        ],
      },
    ],
    validateOnly: false,
  });
  assert.equal(response.responses[0]?.errorCode, 0, response.responses[0]?.errorMessage ?? '');
}

/**
 * Creates topics, configs (topic, broker, group and client metrics), quotas, SCRAM credentials and ACLs, and
 * then deletes some of them.
 */
export async function populateMetadata(client: TestClient): Promise<void> {
  await createTopics(client, ['spool', 'doomed'], { 'retention.ms': '123456789' });
  await setConfig(client, [TOPIC, 'spool'], 'max.message.bytes', '234567');
  await setConfig(client, [TOPIC, 'spool'], 'retention.ms', null);
  await setConfig(client, [TOPIC, 'spool'], 'min.insync.replicas', '1');
  await setConfig(client, [BROKER, ''], 'log.retention.ms', '345678901');
  await setConfig(client, [BROKER, '1'], 'background.threads', '9');
  await setConfig(client, [GROUP, 'weavers'], 'consumer.session.timeout.ms', '46000');
  await setConfig(client, [CLIENT_METRICS, 'spools'], 'interval.ms', '60000');
  await deleteTopic(client, 'doomed');
  await alterQuotas(client);
  await alterCredentials(client);
  await alterAcls(client);
}

async function alterQuotas(client: TestClient): Promise<void> {
  const entity = [
    { entityType: 'user', entityName: 'odradek' },
    { entityType: 'client-id', entityName: null },
  ];
  const alter = (ops: { key: string; value: number; remove: boolean }[]) =>
    callLatest(client, AlterClientQuotasRequest, AlterClientQuotasResponse, {
      entries: [{ entity, ops }],
      validateOnly: false,
    });
  const set = await alter([
    { key: 'controller_mutation_rate', value: 1.5, remove: false },
    { key: 'consumer_byte_rate', value: 7, remove: false },
  ]);
  const removed = await alter([{ key: 'consumer_byte_rate', value: 0, remove: true }]);
  assert.deepEqual([set.entries[0]?.errorCode, removed.entries[0]?.errorCode], [0, 0]);
}

async function alterCredentials(client: TestClient): Promise<void> {
  const credential = (name: string) => ({
    name,
    mechanism: SCRAM_SHA_256,
    iterations: 4096,
    salt: Buffer.from('salt'),
    saltedPassword: Buffer.alloc(32, 7),
  });
  const alter = (body: InputOf<typeof AlterUserScramCredentialsRequest>) =>
    callLatest(client, AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, body);
  const set = await alter({ deletions: [], upsertions: [credential('kept'), credential('gone')] });
  const removed = await alter({ deletions: [{ name: 'gone', mechanism: SCRAM_SHA_256 }], upsertions: [] });
  assert.ok([...set.results, ...removed.results].every(({ errorCode }) => errorCode === 0));
}

async function alterAcls(client: TestClient): Promise<void> {
  const entry = (principal: string) => ({
    resourceType: TOPIC,
    resourceName: 'spool',
    resourcePatternType: ACL.PREFIXED,
    principal,
    host: '*',
    operation: ACL.READ,
    permissionType: ACL.ALLOW,
  });
  const created = await callLatest(client, CreateAclsRequest, CreateAclsResponse, {
    creations: [entry('User:kept'), entry('User:gone')],
  });
  assert.ok(created.results.every(({ errorCode }) => errorCode === 0));
  const removed = await callLatest(client, DeleteAclsRequest, DeleteAclsResponse, {
    filters: [
      {
        resourceTypeFilter: TOPIC,
        resourceNameFilter: 'spool',
        patternTypeFilter: ACL.PREFIXED,
        principalFilter: 'User:gone',
        hostFilter: null,
        operation: ACL.ANY,
        permissionType: ACL.ANY,
      },
    ],
  });
  assert.equal(removed.filterResults[0]?.matchingAcls.length, 1);
}

/** Creates two delegation tokens and expires one. The client must be authenticated. */
export async function createTokens(client: TestClient): Promise<void> {
  const create = () =>
    callLatest(client, CreateDelegationTokenRequest, CreateDelegationTokenResponse, {
      ownerPrincipalType: null,
      ownerPrincipalName: null,
      renewers: [{ principalType: 'User', principalName: 'kept' }],
      maxLifetimeMs: 86_400_000,
    });
  assert.equal((await create()).errorCode, 0);
  const { hmac } = await create();
  const expire = () =>
    callLatest(client, ExpireDelegationTokenRequest, ExpireDelegationTokenResponse, {
      hmac,
      expiryTimePeriodMs: -1,
    });
  // Kafka responds before its controller has applied the token, so retry.
  await eventually('the token expires', async () => (await expire()).errorCode === 0, { timeoutMs: 10_000 });
}

/**
 * Describes all topics, with their IDs, partitions and dynamic configs. Includes the cluster-wide broker
 * configs and the group and client metrics configs set by `populateMetadata`.
 */
export async function describeTopics(client: TestClient): Promise<unknown> {
  const { topics } = await callLatest(client, MetadataRequest, MetadataResponse, {
    topics: null,
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: false,
  });
  const described = topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions
      .map(({ partitionIndex, leaderId, replicaNodes, isrNodes }) => ({
        partitionIndex,
        leaderId,
        replicaNodes,
        isrNodes,
      }))
      .sort((a, b) => a.partitionIndex - b.partitionIndex),
  }));
  const resources = [
    ...topics.map(({ name }): [number, string] => [TOPIC, name ?? '']),
    [BROKER, ''] as [number, string],
    [GROUP, 'weavers'] as [number, string],
    [CLIENT_METRICS, 'spools'] as [number, string],
  ];
  const configs = await callLatest(client, DescribeConfigsRequest, DescribeConfigsResponse, {
    resources: resources.map(([resourceType, resourceName]) => ({
      resourceType,
      resourceName,
      configurationKeys: null,
    })),
    includeSynonyms: false,
    includeDocumentation: false,
  });
  return {
    topics: described.sort((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1)),
    configs: configs.results
      .flatMap(({ resourceType, resourceName, configs: entries }) =>
        entries
          .filter(({ configSource }) => DYNAMIC_SOURCES.includes(configSource))
          .map(({ name, value }) => `${resourceType}:${resourceName} ${name}=${value}`),
      )
      .sort(),
  };
}

/** Dynamic config sources: topic, broker, default broker, client metrics and group. */
const DYNAMIC_SOURCES: readonly number[] = [1, 2, 3, 7, 8];

/** Describes quotas, SCRAM credentials, ACLs and delegation tokens. Requires a node with security enabled. */
export async function describeSecurity(client: TestClient): Promise<unknown> {
  const quotas = await callLatest(client, DescribeClientQuotasRequest, DescribeClientQuotasResponse, {
    components: [],
    strict: false,
  });
  const scram = await callLatest(
    client,
    DescribeUserScramCredentialsRequest,
    DescribeUserScramCredentialsResponse,
    {
      users: null,
    },
  );
  const acls = await callLatest(client, DescribeAclsRequest, DescribeAclsResponse, {
    resourceTypeFilter: ACL.ANY,
    resourceNameFilter: null,
    patternTypeFilter: ACL.ANY,
    principalFilter: null,
    hostFilter: null,
    operation: ACL.ANY,
    permissionType: ACL.ANY,
  });
  const tokens = await callLatest(client, DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, {
    owners: null,
  });
  return {
    quotas: quotas.entries,
    scram: scram.results.map(({ user, credentialInfos }) => ({ user, credentialInfos })),
    acls: acls.resources,
    tokens: tokens.tokens.map(({ tokenId, expiryTimestamp, maxTimestamp }) => ({
      tokenId,
      expiryTimestamp,
      maxTimestamp,
    })),
  };
}
