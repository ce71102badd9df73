// Sends every advertised version of every API, once through the active controller's node and once through
// another broker. Both must succeed with the same response and the same effect.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import type { ApiDescription } from '../../src/protocol/api-keys.ts';
import type { FieldSpec, UntypedMessage } from '../../src/protocol/schema.ts';
import { SEED } from '../harness/rounds.ts';
import { exampleValues } from './examples.ts';
import { Scene, type ServedApi } from './scene.ts';
import {
  errorsIn,
  type Fields,
  fieldsIn,
  fill,
  nestedFields,
  primitiveOf,
  toJson,
  type Values,
} from './schema-values.ts';
import { BROKER_NODE, CONTROLLER_NODE } from './virtual-cluster.ts';

/** Time allowed for background work after a response, such as markers and replica moves. */
const SETTLE_MS = 100;
const READ_ONLY =
  /^(Describe|List|Sasl)|(Describe|Fetch|Versions)$|^(Metadata|Heartbeat|FindCoordinator|OffsetForLeaderEpoch)$/;
/** Requests that cannot succeed in this setup. The voter change errors come from the Raft leader. */
const EXPECTED_ERRORS: Readonly<Record<string, string>> = {
  'JoinGroup v4': 'MEMBER_ID_REQUIRED',
  SaslHandshake: 'ILLEGAL_SASL_STATE',
  SaslAuthenticate: 'ILLEGAL_SASL_STATE',
  AddRaftVoter: 'DUPLICATE_VOTER',
  RemoveRaftVoter: 'VOTER_NOT_FOUND',
};
/** Fields whose values are time-dependent or random. */
const VOLATILE =
  /timestamp|TimeMs$|^(memberId|leader|tokenId|hmac|host|controllerId|logDir|finalizedFeaturesEpoch)$/i;

interface Outcome {
  readonly response: unknown;
  /** The kinds of state that changed. */
  readonly effects: readonly string[];
}

test('every API version works the same through a broker that is not the controller', async (t) => {
  const local = await Scene.open(SEED, CONTROLLER_NODE);
  const remote = await Scene.open(SEED, BROKER_NODE);
  for (const served of await remote.servedApis(remote.admin)) {
    await t.test(served.api.name, async () => {
      const expected = await runVersions(local, served);
      assert.deepEqual(await runVersions(remote, served), expected);
    });
  }
  for (const { cluster } of [local, remote]) {
    await cluster.stop();
    assert.deepEqual(cluster.errors, []);
  }
});

async function runVersions(scene: Scene, { api, versions }: ServedApi): Promise<Record<string, Outcome>> {
  const shared = READ_ONLY.test(api.name) ? await exampleValues(scene, api.name) : null;
  const outcomes: Record<string, Outcome> = {};
  for (const version of versions)
    outcomes[`v${version}`] = await run(
      scene,
      api,
      version,
      shared ?? (await exampleValues(scene, api.name)),
    );
  await scene.deleteTopics();
  return outcomes;
}

async function run(scene: Scene, api: ApiDescription, version: number, values: Values): Promise<Outcome> {
  const { cluster, nodeId } = scene;
  const title = `${api.name} v${version} through node ${nodeId}`;
  const request = fill(api.request.fields(), version, values);
  const client = api.name.startsWith('Sasl') ? await cluster.connect(nodeId, null, 'INTERNAL') : scene.admin;
  const before = await scene.state();
  const offsetBefore = cluster.image().provenance.offset;
  const response = await cluster.call(client, api.name, version, request);
  const error = EXPECTED_ERRORS[`${api.name} v${version}`] ?? EXPECTED_ERRORS[api.name];
  assert.deepEqual(errorsIn(response), error === undefined ? [] : [error], title);
  const isChange = error === undefined && !READ_ONLY.test(api.name);
  if (api.forwardable && isChange)
    assert.ok(
      cluster.image(nodeId).provenance.offset > offsetBefore,
      `${title} responded before it applied the change`,
    );
  await cluster.pass(SETTLE_MS);
  const changed = await scene.changesSince(before);
  const effects = [...new Set(Array.from(changed, (fact) => fact.split(' ')[0] ?? ''))].sort();
  if (error === undefined) assert.equal(effects.length > 0, isChange, `${title} changed [${effects.join()}]`);
  // Both clusters have the same quorum, but partitions and coordinators are on the node under test.
  const self = api.name === 'DescribeQuorum' ? CONTROLLER_NODE : nodeId;
  return { response: comparable(api.response.fields(), version, response, self), effects };
}

/** Normalizes a response by masking values that may differ between clusters and sorting arrays. */
function comparable(fields: Fields, version: number, message: UntypedMessage, nodeId: number): unknown {
  const single = (field: FieldSpec, value: unknown): unknown => {
    const nested = nestedFields(field);
    if (value === null) return null;
    if (nested !== null) return comparable(nested, version, value as UntypedMessage, nodeId);
    if (field.options.entityType === 'brokerId' && Number(value) >= 0)
      return value === nodeId ? 'self' : 'other';
    if (primitiveOf(field) === 'uuid') return value !== ZERO_UUID;
    // Strip the `ClusterFixture.newName` counter, which diverges between the fixtures after a failed case.
    return typeof value === 'string' ? value.replace(/-\d+$/, '') : value;
  };
  const entries = fieldsIn(fields, version).map(([name, field]) => {
    const value = message[name];
    if (VOLATILE.test(name)) return [name, typeof value];
    if (!Array.isArray(value)) return [name, single(field, value)];
    const items = value.map((item) => single(field, item));
    return [name, items.sort((a, b) => toJson(a).localeCompare(toJson(b)))];
  });
  return Object.fromEntries(entries);
}
