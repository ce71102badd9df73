import { ZERO_UUID } from '../../../base/uuid.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { finishSteps } from '../../../base/steps.ts';
import type { GroupMetadataKey, GroupMetadataValue } from '../../../protocol/records/group-metadata.ts';
import type { OffsetCommitKey, OffsetCommitValue } from '../../../protocol/records/offset-commit.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { ClassicGroup } from '../classic/classic-group.ts';
import type {
  JoinGroupResponseData,
  MemberProtocol,
  SyncGroupResponseData,
} from '../classic/classic-member.ts';
import type { GroupConfig } from '../group-config.ts';
import { type AppendMode, GroupHarness } from './group-harness.ts';
import { GROUP_METADATA } from '../group-records.ts';
import type { OffsetFetchGroupResponse } from '../offsets/offset-fetch.ts';

/** JoinGroup results that give the client its member id. */
const RESULTS_WITH_MEMBER_ID: ReadonlySet<number> = new Set([ErrorCode.NONE, ErrorCode.MEMBER_ID_REQUIRED]);
const UUID_LENGTH = 36;

/** The `name=value` arguments of a command. */
type Arguments = ReadonlyMap<string, string>;

const ERROR_NAMES = new Map<number, string>(Object.entries(ErrorCode).map(([name, code]) => [code, name]));

/**
 * Runs transcript commands against a shard and returns the resulting records, responses and group state
 * changes. A member id is printed as the name of its client, with a numeric suffix from the second id on.
 *
 *     join A [new] [v=9] [group=g] [session=10000] [rebalance=20000] [type=consumer]
 *            [protocols=range:x,sticky:y] [padding=BYTES] [instance=i] [as=NAME]
 *     sync A gen=1 [A=x] [B=y]         heartbeat A gen=1 [instance=i]    leave A B [instance=i]
 *     commit A|- gen=1 t-0=5 [v=9]     offsets [group=g] [stable]        delete-offsets t-0 [group=g]
 *     list [states=Stable] [types=..]  describe [group=g] [v=6]          delete g
 *     advance MS                       append commit|write|fail|hold     committed      restart
 *
 * `commit` commits offsets, without a member id if the client is `-`. `append` sets the `AppendMode` for log
 * writes, and `committed` advances the high watermark to the log end offset.
 */
export class ClassicScript {
  readonly harness: GroupHarness;
  #lines: string[] = [];
  /**
   * The client that last joined with each client id or instance id. A member id starts with one of the two.
   */
  readonly #clients = new Map<string, string>();
  /** Display names by member id, and each client's current member id. */
  readonly #names = new Map<string, string>();
  readonly #memberIds = new Map<string, string>();
  #states = new Map<string, string>();

  constructor(config: Partial<GroupConfig>) {
    this.harness = new GroupHarness(config);
    this.harness.onRecord = (record) => this.#lines.push(`  record ${this.#describeRecord(record)}`);
  }

  /** Runs one command and returns its output lines. */
  run(command: string): string[] {
    this.#lines = [];
    const words = command.split(/\s+/);
    const verb = words[0] ?? '';
    const positional = words.slice(1).filter((word) => !word.includes('='));
    const args = new Map(
      words
        .filter((word) => word.includes('='))
        .map((word) => {
          const separator = word.indexOf('=');
          return [word.slice(0, separator), word.slice(separator + 1)];
        }),
    );
    this.#dispatch(verb, positional, args);
    this.#printStateChanges();
    return this.#lines.length === 0 ? ['  -'] : this.#lines;
  }

  #dispatch(verb: string, positional: readonly string[], args: Arguments): void {
    const { harness } = this;
    const [first = ''] = positional;
    if (verb === 'join') this.#join(first, positional.includes('new'), args);
    else if (verb === 'sync') this.#sync(first, args);
    else if (verb === 'heartbeat') this.#heartbeat(first, args);
    else if (verb === 'leave') this.#leave(positional, args);
    else if (verb === 'commit') this.#commit(first, args);
    else if (verb === 'offsets') this.#offsets(positional.includes('stable'), args);
    else if (verb === 'delete-offsets') this.#deleteOffsets(positional, args);
    else if (verb === 'list') this.#list(args);
    else if (verb === 'describe') this.#describe(args);
    else if (verb === 'delete') this.#delete(positional);
    else if (verb === 'advance') harness.advance(Number(first));
    else if (verb === 'append') {
      harness.appendMode = first as AppendMode;
      harness.settle();
    } else if (verb === 'committed') harness.commit();
    else if (verb === 'restart') harness.restart();
    else throw new Error(`Unknown command: ${verb}`);
  }

  #join(client: string, isNew: boolean, args: Arguments): void {
    this.#clients.set(client, client);
    const instance = args.get('instance');
    if (instance !== undefined) this.#clients.set(instance, client);
    if (isNew) this.#memberIds.delete(client);
    const padding = Buffer.alloc(Number(args.get('padding') ?? 0));
    const protocols: MemberProtocol[] = (args.get('protocols') ?? 'range:x')
      .split(',')
      .filter((text) => text !== '')
      .map((text) => {
        const [name = '', data = ''] = text.split(':');
        return { name, metadata: Buffer.concat([subscription(data), padding]) };
      });
    const request = {
      groupId: groupOf(args),
      sessionTimeoutMs: Number(args.get('session') ?? 10_000),
      rebalanceTimeoutMs: Number(args.get('rebalance') ?? 20_000),
      memberId: args.has('as')
        ? (this.#memberIds.get(args.get('as') ?? '') ?? (args.get('as') as string))
        : (this.#memberIds.get(client) ?? ''),
      groupInstanceId: args.get('instance') ?? null,
      protocolType: args.get('type') ?? 'consumer',
      protocols,
      reason: null,
    };
    const clientInfo = { clientId: client, clientHost: '10.0.0.1', apiVersion: Number(args.get('v') ?? 9) };
    let hasResponded = false;
    const respond = (response: JoinGroupResponseData): void => {
      if (hasResponded) return;
      hasResponded = true;
      if (RESULTS_WITH_MEMBER_ID.has(response.errorCode ?? 0))
        this.#registerMemberId(client, response.memberId);
      this.#lines.push(`  ${client} joined ${this.#describeJoin(response)}`);
    };
    this.harness.write(
      (shard) => shard.join(clientInfo, request, respond),
      () => {},
    );
    // With no initial delay, the first rebalance completes on the next tick.
    if (this.harness.config.initialRebalanceDelayMs === 0) this.harness.advance(1);
  }

  #sync(client: string, args: Arguments): void {
    const reserved = new Set(['gen', 'group', 'instance', 'type', 'protocol', 'as']);
    const request = {
      groupId: groupOf(args),
      generationId: Number(args.get('gen') ?? 1),
      memberId: this.#memberIds.get(args.get('as') ?? client) ?? '?',
      groupInstanceId: args.get('instance') ?? null,
      protocolType: args.get('type') ?? 'consumer',
      protocolName: args.get('protocol') ?? null,
      assignments: [...args]
        .filter(([name]) => !reserved.has(name))
        .map(([name, text]) => ({
          memberId: this.#memberIds.get(name) ?? name,
          assignment: Buffer.from(text),
        })),
    };
    const respond = ({ errorCode, assignment }: SyncGroupResponseData): void => {
      this.#lines.push(`  ${client} synced ${errorName(errorCode)} assignment=${assignment.toString()}`);
    };
    this.harness.write(
      (shard) => shard.sync(request, respond),
      (errorCode) => this.#printFailure(client, errorCode),
    );
  }

  #heartbeat(client: string, args: Arguments): void {
    const request = {
      groupId: groupOf(args),
      generationId: Number(args.get('gen') ?? 1),
      memberId: this.#memberIds.get(args.get('as') ?? client) ?? '?',
      groupInstanceId: args.get('instance') ?? null,
    };
    this.harness.write(
      (shard) => shard.heartbeat(request),
      (errorCode, response) =>
        this.#lines.push(`  ${client} heartbeat ${errorName(response?.errorCode ?? errorCode)}`),
    );
  }

  #leave(clients: readonly string[], args: Arguments): void {
    const instance = args.get('instance') ?? null;
    const members =
      clients.length === 0
        ? [{ memberId: '', groupInstanceId: instance, reason: null }]
        : clients.map((client) => ({
            memberId: this.#memberIds.get(client) ?? '?',
            groupInstanceId: instance,
            reason: null,
          }));
    this.harness.write(
      (shard) => shard.leave({ groupId: groupOf(args), members }),
      (errorCode, response) => {
        const outcomes = (response?.members ?? []).map((member) => errorName(member.errorCode));
        this.#lines.push(
          `  left ${errorName(response?.errorCode ?? errorCode)} ${outcomes.join(' ')}`.trimEnd(),
        );
      },
    );
  }

  #commit(client: string, args: Arguments): void {
    const topics = [...args]
      .filter(([name]) => /-\d+$/.test(name))
      .map(([name, offset]) => {
        const { topic, partition } = parseTopicPartition(name);
        const committed = {
          partitionIndex: partition,
          committedOffset: Number(offset),
          committedLeaderEpoch: -1,
        };
        return {
          name: topic,
          topicId: ZERO_UUID,
          partitions: [{ ...committed, committedMetadata: args.get('metadata') ?? null }],
        };
      });
    const request = {
      groupId: groupOf(args),
      generationIdOrMemberEpoch: Number(args.get('gen') ?? -1),
      memberId: client === '-' ? '' : (this.#memberIds.get(client) ?? '?'),
      groupInstanceId: args.get('instance') ?? null,
      retentionTimeMs: Number(args.get('retention') ?? -1),
      topics,
    };
    this.harness.write(
      (shard) => shard.commitOffsets(request, Number(args.get('v') ?? 9)),
      (errorCode, response) => {
        const codes = response?.topics.flatMap(({ partitions }) =>
          partitions.map((partitionResult) => errorName(partitionResult.errorCode)),
        );
        this.#lines.push(`  committed ${codes?.join(' ') ?? errorName(errorCode)}`);
      },
    );
  }

  #offsets(stable: boolean, args: Arguments): void {
    const request = { groupId: groupOf(args), memberId: null, memberEpoch: -1, topics: null };
    const print = (response: OffsetFetchGroupResponse | null): void => {
      const topics = response?.topics ?? [];
      const offsets = topics.flatMap(({ name, partitions }) =>
        (partitions ?? []).map((partitionResult) => {
          const value =
            partitionResult.errorCode === ErrorCode.NONE
              ? String(partitionResult.committedOffset)
              : errorName(partitionResult.errorCode);
          return `${name}-${partitionResult.partitionIndex}=${value}`;
        }),
      );
      this.#lines.push(`  offsets ${offsets.sort().join(' ')}`.trimEnd());
    };
    if (stable)
      this.harness.write(
        (shard) => shard.fetchStableOffsets(request),
        (_, response) => print(response && finishSteps(response)),
      );
    else {
      this.harness.shard.read(
        (shard) => shard.fetchCommittedOffsets(request),
        this.harness.now,
        (_, outcome) =>
          print(
            outcome?.response === undefined || outcome.response === null
              ? null
              : finishSteps(outcome.response),
          ),
      );
    }
  }

  #deleteOffsets(names: readonly string[], args: Arguments): void {
    const topics = names.map((name) => {
      const { topic, partition } = parseTopicPartition(name);
      return { name: topic, partitions: [{ partitionIndex: partition }] };
    });
    this.harness.write(
      (shard) => shard.deleteOffsets({ groupId: groupOf(args), topics }),
      (errorCode, response) => {
        const codes = (response?.topics ?? []).flatMap(({ partitions }) =>
          partitions.map((partitionResult) => errorName(partitionResult.errorCode)),
        );
        this.#lines.push(
          `  deleted offsets ${errorName(response?.errorCode ?? errorCode)} ${codes.join(' ')}`.trimEnd(),
        );
      },
    );
  }

  #list(args: Arguments): void {
    const filters = {
      statesFilter: args.get('states')?.split(',') ?? [],
      typesFilter: args.get('types')?.split(',') ?? [],
    };
    this.harness.shard.read(
      (shard) => finishSteps(shard.list(filters)),
      this.harness.now,
      (_, groups) => {
        for (const { groupId, protocolType, groupState, groupType } of groups ?? []) {
          this.#lines.push(`  ${groupId} ${groupType} ${groupState} protocolType=${protocolType}`);
        }
      },
    );
  }

  #describe(args: Arguments): void {
    const groupId = groupOf(args);
    this.harness.shard.read(
      (shard) => shard.describe(groupId, Number(args.get('v') ?? 6)),
      this.harness.now,
      (_, group) => {
        if (group === null) return;
        const { errorCode, groupState, protocolType, protocolData } = group;
        this.#lines.push(
          `  ${errorName(errorCode)} ${groupState} type=${protocolType} protocol=${protocolData}`,
        );
        for (const { memberId, clientId, clientHost, memberMetadata, memberAssignment } of group.members) {
          const name = this.#name(memberId);
          this.#lines.push(
            `    ${name} client=${clientId} host=${clientHost} metadata=${memberMetadata.length > 0 ? 'yes' : 'no'} assignment=${memberAssignment.toString()}`,
          );
        }
      },
    );
  }

  #delete(groupIds: readonly string[]): void {
    this.harness.write(
      (shard) => shard.delete(groupIds),
      (errorCode, progress) => {
        for (const result of progress?.results ?? [])
          this.#lines.push(`  deleted ${result.groupId} ${errorName(result.errorCode)}`);
        if (progress === null) this.#lines.push(`  deleted ${errorName(errorCode)}`);
      },
    );
  }

  #printFailure(client: string, errorCode: ErrorCode): void {
    if (errorCode !== ErrorCode.NONE) this.#lines.push(`  ${client} failed ${errorName(errorCode)}`);
  }

  // Output formatting.

  #registerMemberId(client: string, memberId: string): void {
    if (memberId === '') return;
    if (!this.#names.has(memberId)) {
      const base = client;
      const taken = [...this.#names.values()].filter((name) => name.replace(/\d+$/, '') === base).length;
      this.#names.set(memberId, taken === 0 ? base : `${base}${taken + 1}`);
    }
    this.#memberIds.set(client, memberId);
    this.#memberIds.set(this.#name(memberId), memberId);
  }

  #name(memberId: string): string {
    if (memberId === '') return '""';
    const known = this.#names.get(memberId);
    if (known !== undefined) return known;
    if (memberId.length < UUID_LENGTH) return memberId;
    // The id has appeared in a record before its client received it. It has the form `<prefix>-<uuid>`.
    const prefix = memberId.slice(0, -UUID_LENGTH - 1);
    this.#registerMemberId(this.#clients.get(prefix) ?? prefix, memberId);
    return this.#names.get(memberId) as string;
  }

  #describeJoin(response: JoinGroupResponseData): string {
    if (response.errorCode !== ErrorCode.NONE)
      return `${errorName(response.errorCode)} as ${this.#name(response.memberId)}`;
    const members = response.members.map(({ memberId }) => this.#name(memberId)).sort();
    const skip = response.skipAssignment === true ? ' skipAssignment' : '';
    return `gen=${response.generationId} ${response.protocolName} as ${this.#name(response.memberId)} leader=${this.#name(response.leader)} members=[${members.join(' ')}]${skip}`;
  }

  #describeRecord({ type, key, value }: CoordinatorRecord): string {
    if (type === GROUP_METADATA) {
      const { group } = key as GroupMetadataKey;
      const metadata = value as GroupMetadataValue | null;
      if (metadata === null) return `group ${group} tombstone`;
      const members = metadata.members.map(
        ({ memberId, assignment }) => `${this.#name(memberId)}:${assignment.toString()}`,
      );
      const leader = metadata.leader === null ? '-' : this.#name(metadata.leader);
      return `group ${group} gen=${metadata.generation} ${metadata.protocolType}/${metadata.protocol ?? '-'} leader=${leader} [${members.sort().join(' ')}]`;
    }
    const { group, topic, partition } = key as OffsetCommitKey;
    const offset = value as OffsetCommitValue | null;
    return `offset ${group} ${topic}-${partition} ${offset === null ? 'tombstone' : offset.offset}`;
  }

  #printStateChanges(): void {
    const states = new Map<string, string>();
    for (const group of this.harness.shard.coordinator.state.groups.view().values()) {
      const generation = group instanceof ClassicGroup ? ` gen=${group.generationId}` : '';
      states.set(group.groupId, `${group.stateName}${generation}`);
    }
    for (const [groupId, text] of states) {
      if (this.#states.get(groupId) !== text) this.#lines.push(`  ${groupId} is ${text}`);
    }
    for (const groupId of this.#states.keys())
      if (!states.has(groupId)) this.#lines.push(`  ${groupId} is deleted`);
    this.#states = states;
  }
}

function groupOf(args: Arguments): string {
  return args.get('group') ?? 'g';
}

function parseTopicPartition(name: string): { readonly topic: string; readonly partition: number } {
  const separator = name.lastIndexOf('-');
  return { topic: name.slice(0, separator), partition: Number(name.slice(separator + 1)) };
}

function errorName(errorCode: number | undefined): string {
  return ERROR_NAMES.get(errorCode ?? 0) ?? String(errorCode);
}

/**
 * Encodes a version 0 subscription to one topic: int16 version, int32 topic count, int16 name length, the
 * name, and int32 -1 for null user data.
 */
function subscription(topic: string): Buffer {
  const name = Buffer.from(topic);
  const out = Buffer.alloc(2 + 4 + 2 + name.length + 4);
  out.writeInt32BE(1, 2);
  out.writeInt16BE(name.length, 6);
  name.copy(out, 8);
  out.writeInt32BE(-1, 8 + name.length);
  return out;
}
