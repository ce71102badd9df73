import type { GroupApi, GroupRequest, GroupOutcome } from '../../sim/groups/group-events.ts';
import type { Random } from '../../src/base/random.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { TopicPartition } from '../../src/client/consumer-protocol.ts';
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import { GroupMember } from '../../src/client/consumer/group-member.ts';
import { sleep } from '../harness/wait.ts';
import { nameOf, PartitionReader, type ReaderContext } from './readers.ts';

const GROUP = 'workers';
const PAUSE_MS = 200;
const COMMIT_EVERY_MS = 500;
/** Range of a member's lifetime, after which it leaves and is replaced. */
const LIFETIME_MS = { min: 5_000, max: 40_000 };
/** These timeouts are shorter than a run, so that a member that is cut off from the cluster is replaced. */
const TIMEOUTS = { requestTimeoutMs: 10_000, timeoutMs: 20_000, sessionTimeoutMs: 10_000 };

/** Committed offsets by partition name. */
type Offsets = ReadonlyMap<string, number>;

/**
 * Runs the members of a consumer group, which consume, commit, leave and rejoin. Their requests and responses
 * are recorded in the history.
 */
export class GroupReaders {
  readonly #context: ReaderContext;
  readonly #admin: GroupAdmin;
  readonly #done: Promise<unknown>;
  #isStopped = false;

  constructor(context: ReaderContext, memberCount: number, random: Random) {
    this.#context = context;
    this.#admin = new GroupAdmin(context.ports, { bootstrap: context.bootstrap, ...TIMEOUTS });
    const loops = Array.from({ length: memberCount }, (_, i) =>
      this.#runMember(`member-${i}`, random.fork()),
    );
    this.#done = Promise.all(loops);
  }

  /** Stops all members and fetches the committed offsets one last time. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
    const last = await this.#fetchCommitted('audit');
    if (last === null)
      this.#context.history.report(
        'committed offsets are not lost',
        'the committed offsets could not be fetched',
      );
    this.#admin.close();
  }

  /** Signals all members to stop without waiting for them, and closes the admin client. */
  close(): void {
    this.#isStopped = true;
    this.#admin.close();
  }

  async #runMember(actor: string, random: Random): Promise<void> {
    for (let incarnation = 0; !this.#isStopped; incarnation++) {
      const topics = [...new Set(this.#context.partitions.map(({ topic }) => topic))];
      const options = { bootstrap: this.#context.bootstrap, groupId: GROUP, topics, ...TIMEOUTS };
      const member = new GroupMember(this.#context.ports, options);
      const leaveAtMs = performance.now() + random.between(LIFETIME_MS.min, LIFETIME_MS.max);
      try {
        while (!this.#isStopped && performance.now() < leaveAtMs)
          await this.#readGeneration(member, `${actor}.${incarnation}`, leaveAtMs);
        await member.leave();
      } catch (error) {
        // The member is replaced, and its successor redoes any work that failed or has an unknown outcome.
        if (!(error instanceof ClientError)) throw error;
      }
      member.close();
      await sleep(PAUSE_MS);
    }
  }

  /**
   * Joins the group and consumes from the committed offsets until the next rebalance, `leaveAtMs` or a stop.
   * Returns immediately if the committed offsets cannot be fetched.
   */
  async #readGeneration(member: GroupMember, actor: string, leaveAtMs: number): Promise<void> {
    const assigned = await member.join();
    const committed = await this.#fetchCommitted(actor);
    if (committed === null) return;
    const reader = new PartitionReader(this.#context);
    try {
      reader.assign(assigned.map((item) => ({ ...item, offset: committed.get(nameOf(item)) ?? 0 })));
      let nextCommitMs = performance.now() + COMMIT_EVERY_MS;
      while (!member.mustRejoin && !this.#isStopped && performance.now() < leaveAtMs) {
        await reader.poll();
        if (performance.now() < nextCommitMs) continue;
        nextCommitMs = performance.now() + COMMIT_EVERY_MS;
        await this.#commit(member, actor, assigned, reader);
      }
    } finally {
      reader.close();
    }
  }

  async #commit(
    member: GroupMember,
    actor: string,
    assigned: readonly TopicPartition[],
    reader: PartitionReader,
  ): Promise<void> {
    const offsets = assigned
      .map((item) => ({ ...item, offset: reader.position(nameOf(item)) ?? 0 }))
      // Skip partitions from which nothing has been consumed.
      .filter(({ offset }) => offset > 0);
    const request = this.#recordRequest(
      'commit',
      actor,
      new Map(offsets.map((item) => [nameOf(item), offsetToString(item.offset)])),
    );
    try {
      // A rejection is inconclusive: an earlier attempt that got no response may have succeeded.
      this.#recordResponse(request, (await member.commit(offsets)) ? 'accepted' : 'unknown');
    } catch (error) {
      this.#recordResponse(request, 'unknown');
      throw error;
    }
  }

  /** Returns the group's committed offsets, or null if they cannot be fetched. */
  async #fetchCommitted(actor: string): Promise<Offsets | null> {
    const names = this.#context.partitions.map(nameOf);
    const request = this.#recordRequest('fetch', actor, new Map());
    try {
      const offsets = await this.#admin.committedOffsets(GROUP);
      const fetched = new Map(offsets.map((item) => [nameOf(item), item.offset]));
      this.#recordResponse(
        request,
        'accepted',
        new Map(names.map((name) => [name, offsetToString(fetched.get(name))])),
      );
      return fetched;
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      this.#recordResponse(request, 'unknown');
      return null;
    }
  }

  #recordRequest(api: GroupApi, actor: string, values: GroupRequest['values']): GroupRequest {
    const { history } = this.#context;
    const request: GroupRequest = {
      seq: history.nextSequence(),
      atMs: performance.now(),
      api,
      group: GROUP,
      actor,
      memberId: '',
      instanceId: null,
      generation: -1,
      values,
    };
    history.emit({ kind: 'group-request', request });
    return request;
  }

  #recordResponse(
    request: GroupRequest,
    outcome: GroupOutcome,
    fetched: ReadonlyMap<string, string | null> = new Map(),
  ): void {
    const { history } = this.#context;
    history.emit({
      kind: 'group-response',
      request,
      seq: history.nextSequence(),
      atMs: performance.now(),
      outcome,
      error: '',
      guaranteedMembershipMs: 0,
      generation: -1,
      memberId: '',
      assigned: null,
      partitions: new Map(),
      found: fetched,
    });
  }
}

function offsetToString(offset: number): string;
function offsetToString(offset: number | undefined): string | null;
function offsetToString(offset: number | undefined): string | null {
  return offset === undefined ? null : String(offset);
}
