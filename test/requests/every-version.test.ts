// Sends every advertised version of every API, once through the active controller's node and once through
// another broker. Both must return the same response and have the same effect, and must succeed unless listed
// in `EXPECTED_ERRORS`.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import type { ApiDescription } from '../../src/protocol/api-keys.ts';
import type { FieldSpec, UntypedMessage } from '../../src/protocol/schema.ts';
import { SEED } from '../harness/rounds.ts';
import { exampleValues } from './examples.ts';
import { ClusterFixture, type AdvertisedApi } from './cluster-fixture.ts';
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
import { BROKER_NODE, CONTROLLER_NODE } from './acl-cluster.ts';

/** Time allowed for background work after a response, such as markers and replica moves. */
const SETTLE_MS = 100;
/** APIs that change no state, so that all their versions can share one example. */
const READ_ONLY =
  /^(Describe|List|Read|Sasl)|(Describe|(?<!Share)Fetch|Versions)$|Telemetry|^(Metadata|Heartbeat|FindCoordinator|OffsetForLeaderEpoch)$/;
/**
 * The expected error of each request that cannot succeed in this setup. The voter change errors come from the
 * Raft leader.
 */
const EXPECTED_ERRORS: Readonly<Record<string, string>> = {
  'JoinGroup v4': 'MEMBER_ID_REQUIRED',
  SaslHandshake: 'ILLEGAL_SASL_STATE',
  SaslAuthenticate: 'ILLEGAL_SASL_STATE',
  AddRaftVoter: 'DUPLICATE_VOTER',
  RemoveRaftVoter: 'VOTER_NOT_FOUND',
  PushTelemetry: 'INVALID_REQUEST',
  StreamsGroupTopologyDescriptionUpdate: 'UNSUPPORTED_VERSION',
};
/** Fields whose values are time-dependent or random. */
const VOLATILE =
  /timestamp|TimeMs$|^(memberId|leader|tokenId|hmac|host|controllerId|logDir|finalizedFeaturesEpoch|subscriptionId)$/i;

interface Outcome {
  readonly response: unknown;
  /** The kinds of state that changed. */
  readonly effects: readonly string[];
}

test('every API version works the same through a broker that is not the controller', async (t) => {
  const local = await ClusterFixture.open(SEED, CONTROLLER_NODE);
  const remote = await ClusterFixture.open(SEED, BROKER_NODE);
  for (const advertised of await remote.advertisedApis(remote.admin)) {
    await t.test(advertised.api.name, async () => {
      const expected = await runVersions(local, advertised);
      assert.deepEqual(await runVersions(remote, advertised), expected);
    });
  }
  for (const { cluster } of [local, remote]) {
    await cluster.stop();
    assert.deepEqual(cluster.errors, []);
  }
});

async function runVersions(
  fixture: ClusterFixture,
  { api, versions }: AdvertisedApi,
): Promise<Record<string, Outcome>> {
  const shared = READ_ONLY.test(api.name) ? await exampleValues(fixture, api.name) : null;
  const outcomes: Record<string, Outcome> = {};
  for (const version of versions)
    outcomes[`v${version}`] = await run(
      fixture,
      api,
      version,
      shared ?? (await exampleValues(fixture, api.name)),
    );
  await fixture.deleteTopics();
  return outcomes;
}

async function run(
  fixture: ClusterFixture,
  api: ApiDescription,
  version: number,
  values: Values,
): Promise<Outcome> {
  const { cluster, nodeId } = fixture;
  const title = `${api.name} v${version} through node ${nodeId}`;
  const request = fill(api.request.fields(), version, values);
  const client = api.name.startsWith('Sasl')
    ? await cluster.connectAs(nodeId, null, 'INTERNAL')
    : fixture.admin;
  const before = await fixture.state();
  const offsetBefore = cluster.image.provenance.offset;
  const response = await cluster.call(client, api.name, version, request);
  const error = EXPECTED_ERRORS[`${api.name} v${version}`] ?? EXPECTED_ERRORS[api.name];
  assert.deepEqual(errorsIn(response), error === undefined ? [] : [error], title);
  const isChange = error === undefined && !READ_ONLY.test(api.name);
  if (api.forwardable && isChange)
    assert.ok(
      cluster.node(nodeId).image.provenance.offset > offsetBefore,
      `${title} responded before it applied the change`,
    );
  await cluster.runFor(SETTLE_MS);
  const changed = await fixture.changesSince(before);
  const effects = [...new Set(Array.from(changed, (entry) => entry.split(' ')[0] ?? ''))].sort();
  if (error === undefined) assert.equal(effects.length > 0, isChange, `${title} changed [${effects.join()}]`);
  // DescribeQuorum names the controller's node in both clusters. Other responses name the node under test,
  // which has the partitions and coordinators.
  const self = api.name === 'DescribeQuorum' ? CONTROLLER_NODE : nodeId;
  return { response: normalize(api.response.fields(), version, response, self), effects };
}

/** Normalizes a response by masking values that may differ between clusters and sorting arrays. */
function normalize(fields: Fields, version: number, message: UntypedMessage, nodeId: number): unknown {
  const normalizeValue = (field: FieldSpec, value: unknown): unknown => {
    const nested = nestedFields(field);
    if (value === null) return null;
    if (nested !== null) return normalize(nested, version, value as UntypedMessage, nodeId);
    if (field.options.entityType === 'brokerId' && Number(value) >= 0)
      return value === nodeId ? 'self' : 'other';
    if (primitiveOf(field) === 'uuid') return value !== ZERO_UUID;
    // Strip the `ClusterFixture.newName` counter, which diverges between the fixtures after a failed case.
    return typeof value === 'string' ? value.replace(/-\d+$/, '') : value;
  };
  const entries = fieldsIn(fields, version).map(([name, field]) => {
    const value = message[name];
    if (VOLATILE.test(name)) return [name, typeof value];
    if (!Array.isArray(value)) return [name, normalizeValue(field, value)];
    const items = value.map((item) => normalizeValue(field, item));
    return [name, items.sort((a, b) => toJson(a).localeCompare(toJson(b)))];
  });
  return Object.fromEntries(entries);
}
