import { ErrorCode } from '../../base/errors.ts';
import type { GroupListing } from '../../client/admin/group-admin.ts';
import { type ClientError, responseError } from '../../client/client-error.ts';
import { CoordinatorClient } from '../../client/coordinator-client.ts';
import { DESCRIBE_GROUPS, LIST_GROUPS } from '../../client/group-apis.ts';
import { GROUP_METADATA_TOPIC } from '../../metadata/topics/internal-topics.ts';
import type { MirrorProblem } from '../../protocol/mirrors/mirror-status.ts';
import type { SourceGroups } from '../source-catalog.ts';
import { chunksOf } from './chunks.ts';
import { blocker, isBlocker, someNames, warning } from './problems.ts';
import { asClientError, requireSuccess, type SourceClient } from './source-client.ts';

/** Denied requests appear in the source's audit log, so they are repeated only this often. */
const PERMISSION_CHECK_INTERVAL_MS = 600_000;
/** Only a principal that may describe every group may describe this one. */
const PROBE_GROUP = '__odradek_mirror_probe';
const CONCURRENT_LOOKUPS = 50;
const MAX_EXPECTED_GROUPS = 200_000;

export interface ListedGroups {
  readonly groups: GroupListing[];
  /** Includes a blocker if the groups are incomplete. */
  readonly problems: MirrorProblem[];
}

/**
 * Lists a source's groups. ListGroups omits, without an error, those whose coordinator is offline or moving
 * and those that the principal may not describe, so this class looks for both cases.
 */
export class GroupLister {
  readonly #client: SourceClient;
  readonly #replicaIds: () => ReadonlySet<number>;
  readonly #expected = new Set<string>();
  #nextPermissionCheckMs = -Infinity;
  #seesAllGroups = true;
  #seesOffsetsTopic = true;

  /** @param replicaIds the brokers that are known to have replicas, whether or not they are running */
  constructor(client: SourceClient, replicaIds: () => ReadonlySet<number>) {
    this.#client = client;
    this.#replicaIds = replicaIds;
  }

  /** Later listings look up these groups by name if no broker lists them. */
  expect({ groups, problems }: SourceGroups): void {
    if (!problems.some(isBlocker) || this.#expected.size > MAX_EXPECTED_GROUPS) this.#expected.clear();
    for (const { groupId } of groups) this.#expected.add(groupId);
  }

  async list(isSelected: (groupId: string) => boolean): Promise<ListedGroups> {
    await this.#checkPermissions();
    const listed: ListedGroups = { groups: [], problems: [] };
    const before = await this.#coordinators();
    const brokers = [...this.#client.cluster.metadata.brokers.keys()];
    await Promise.all(brokers.map((broker) => this.#listBroker(broker, isSelected, listed)));
    if (before === null || before !== (await this.#coordinators())) {
      const error = responseError(GROUP_METADATA_TOPIC, ErrorCode.COORDINATOR_NOT_AVAILABLE);
      listed.problems.push(unreadableGroups(error));
    }
    if (listed.problems.length === 0) await this.#findUnlisted(isSelected, listed);
    listed.problems.push(...this.#permissionWarnings(brokers));
    return listed;
  }

  async #checkPermissions(): Promise<void> {
    const nowMs = this.#client.cluster.ports.clock.monotonicMs();
    if (nowMs < this.#nextPermissionCheckMs) return;
    const request = { groups: [PROBE_GROUP], includeAuthorizedOperations: false };
    const { groups } = await this.#client.send('any', DESCRIBE_GROUPS, () => request);
    this.#seesAllGroups = groups[0]?.errorCode !== ErrorCode.GROUP_AUTHORIZATION_FAILED;
    this.#seesOffsetsTopic = true;
    this.#nextPermissionCheckMs = nowMs + PERMISSION_CHECK_INTERVAL_MS;
  }

  *#permissionWarnings(brokers: readonly number[]): IterableIterator<MirrorProblem> {
    if (!this.#seesAllGroups) {
      const message = 'The source does not grant Describe on all groups. Groups without it are not copied.';
      yield warning('groups-hidden', null, message);
    }
    const offline = [...this.#replicaIds()].filter((id) => !brokers.includes(id));
    if (this.#seesOffsetsTopic || offline.length === 0) return;
    yield warning(
      'groups-hidden',
      null,
      `Groups may be missing, because source brokers are offline: ${someNames(offline)}. Grant Describe on ` +
        `${GROUP_METADATA_TOPIC}, so that the mirror can check the coordinators.`,
    );
  }

  /** Returns a string that changes when a coordinator moves, or null if one is offline. */
  async #coordinators(): Promise<string | null> {
    const { brokers, topics } = await this.#client.metadata(
      this.#seesOffsetsTopic ? [GROUP_METADATA_TOPIC] : [],
    );
    if (topics[0]?.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) this.#seesOffsetsTopic = false;
    const ids = new Set(brokers.map(({ nodeId }) => nodeId));
    const partitions = topics[0]?.partitions ?? [];
    if (partitions.some(({ leaderId }) => !ids.has(leaderId))) return null;
    const leaders = partitions.map(
      (entry) => `${entry.partitionIndex}:${entry.leaderId}:${entry.leaderEpoch}`,
    );
    return [...Array.from(ids, String), ...leaders].sort().join();
  }

  async #listBroker(
    coordinator: number,
    isSelected: (groupId: string) => boolean,
    listed: ListedGroups,
  ): Promise<void> {
    try {
      const request = { statesFilter: [], typesFilter: [] };
      const { errorCode, groups } = await this.#client.send(coordinator, LIST_GROUPS, () => request);
      for (const { groupId, groupType, groupState: state, protocolType } of groups)
        if (isSelected(groupId))
          listed.groups.push({ groupId, type: groupType.toLowerCase(), protocolType, state, coordinator });
      requireSuccess(`ListGroups on broker ${coordinator}`, errorCode);
    } catch (error) {
      listed.problems.push(unreadableGroups(asClientError(error)));
    }
  }

  async #findUnlisted(isSelected: (groupId: string) => boolean, listed: ListedGroups): Promise<void> {
    const { cluster } = this.#client;
    const coordinators = new CoordinatorClient(cluster, cluster.requestTimeoutMs);
    const ids = new Set(listed.groups.map(({ groupId }) => groupId));
    const unlisted = [...this.#expected].filter((groupId) => !ids.has(groupId) && isSelected(groupId));
    const find = async (groupId: string): Promise<GroupListing> => {
      const coordinator = await coordinators.find(groupId, 0);
      return { groupId, type: '', protocolType: '', state: '', coordinator };
    };
    try {
      for (const chunk of chunksOf(unlisted, CONCURRENT_LOOKUPS))
        listed.groups.push(...(await Promise.all(chunk.map(find))));
    } catch (error) {
      listed.problems.push(unreadableGroups(asClientError(error)));
    }
  }
}

export function unreadableGroups({ errorCode, message }: ClientError): MirrorProblem {
  const text = `Cannot read all group offsets on the source: ${message}.`;
  return errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED ||
    errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    ? blocker('offsets-denied', null, `${text} Grant Describe, or add the groups to groups.exclude.`)
    : blocker('offsets-unreadable', null, text);
}
