import type { GroupApi, GroupAsk, GroupOutcome } from '../../sim/groups/group-events.ts';
import type { Random } from '../../src/base/random.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { TopicPartition } from '../../src/client/consumer-protocol.ts';
import { GroupAdmin } from '../../src/client/group-admin.ts';
import { GroupMember } from '../../src/client/group-member.ts';
import { sleep } from '../harness/wait.ts';
import { nameOf, PartitionReader, type ReaderWorld } from './readers.ts';

const GROUP = 'workers';
const PAUSE_MS = 200;
const COMMIT_EVERY_MS = 500;
/** Range of a member's lifetime, after which it leaves and is replaced. */
const STAY_MS = { least: 5_000, most: 40_000 };
/** Shorter than a run, so that a member that was partitioned away is replaced. */
const TIMEOUTS = { requestTimeoutMs: 10_000, timeoutMs: 20_000, sessionTimeoutMs: 10_000 };

/** Committed offsets by partition name. */
type Offsets = ReadonlyMap<string, number>;

/**
 * Runs the members of a consumer group, which consume, commit, leave and rejoin. Their requests and responses
 * are recorded in the history.
 */
export class GroupReaders {
  readonly #world: ReaderWorld;
  readonly #admin: GroupAdmin;
  readonly #done: Promise<unknown>;
  #isStopped = false;

  constructor(world: ReaderWorld, members: number, random: Random) {
    this.#world = world;
    this.#admin = new GroupAdmin(world.ports, { bootstrap: world.bootstrap, ...TIMEOUTS });
    const lives = Array.from({ length: members }, (_, i) => this.#live(`member-${i}`, random.fork()));
    this.#done = Promise.all(lives);
  }

  /** Stops all members and fetches the committed offsets one last time. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
    const last = await this.#committed('audit');
    if (last === null)
      this.#world.history.report(
        'committed offsets are not lost',
        'the committed offsets could not be fetched',
      );
    this.#admin.close();
  }

  /** Signals all members to stop without waiting for them. */
  close(): void {
    this.#isStopped = true;
    this.#admin.close();
  }

  async #live(actor: string, random: Random): Promise<void> {
    for (let life = 0; !this.#isStopped; life++) {
      const topics = [...new Set(this.#world.partitions.map(({ topic }) => topic))];
      const options = { bootstrap: this.#world.bootstrap, groupId: GROUP, topics, ...TIMEOUTS };
      const member = new GroupMember(this.#world.ports, options);
      const untilMs = performance.now() + random.between(STAY_MS.least, STAY_MS.most);
      try {
        while (!this.#isStopped && performance.now() < untilMs)
          await this.#readGeneration(member, `${actor}.${life}`, untilMs);
        await member.leave();
      } catch (error) {
        // The member is replaced, and its successor redoes any work that failed or has an unknown outcome.
        if (!(error instanceof ClientError)) throw error;
      }
      member.close();
      await sleep(PAUSE_MS);
    }
  }

  /** Joins the group and consumes from the committed offsets until the next rebalance. */
  async #readGeneration(member: GroupMember, actor: string, untilMs: number): Promise<void> {
    const assigned = await member.join();
    const committed = await this.#committed(actor);
    if (committed === null) return;
    const reader = new PartitionReader(this.#world);
    try {
      reader.assign(assigned.map((one) => ({ ...one, offset: committed.get(nameOf(one)) ?? 0 })));
      let commitMs = performance.now() + COMMIT_EVERY_MS;
      while (!member.mustRejoin && !this.#isStopped && performance.now() < untilMs) {
        await reader.poll();
        if (performance.now() < commitMs) continue;
        commitMs = performance.now() + COMMIT_EVERY_MS;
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
      .map((one) => ({ ...one, offset: reader.position(nameOf(one)) ?? 0 }))
      .filter(({ offset }) => offset > 0);
    const ask = this.#ask('commit', actor, new Map(offsets.map((one) => [nameOf(one), textOf(one.offset)])));
    try {
      // A rejection is inconclusive: an earlier attempt that got no response may have succeeded.
      this.#told(ask, (await member.commit(offsets)) ? 'accepted' : 'unknown');
    } catch (error) {
      this.#told(ask, 'unknown');
      throw error;
    }
  }

  /** Returns the group's committed offsets, or null if they cannot be fetched. */
  async #committed(actor: string): Promise<Offsets | null> {
    const names = this.#world.partitions.map(nameOf);
    const ask = this.#ask('fetch', actor, new Map());
    try {
      const offsets = await this.#admin.committedOffsets(GROUP);
      const found = new Map(offsets.map((one) => [nameOf(one), one.offset]));
      this.#told(ask, 'accepted', new Map(names.map((name) => [name, textOf(found.get(name))])));
      return found;
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      this.#told(ask, 'unknown');
      return null;
    }
  }

  #ask(api: GroupApi, actor: string, values: GroupAsk['values']): GroupAsk {
    const { history } = this.#world;
    const ask: GroupAsk = {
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
    history.emit({ kind: 'group-asked', ask });
    return ask;
  }

  #told(ask: GroupAsk, outcome: GroupOutcome, found: ReadonlyMap<string, string | null> = new Map()): void {
    const { history } = this.#world;
    history.emit({
      kind: 'group-told',
      ask,
      seq: history.nextSequence(),
      atMs: performance.now(),
      outcome,
      error: '',
      secureMs: 0,
      generation: -1,
      memberId: '',
      assigned: null,
      partitions: new Map(),
      found,
    });
  }
}

function textOf(offset: number): string;
function textOf(offset: number | undefined): string | null;
function textOf(offset: number | undefined): string | null {
  return offset === undefined ? null : String(offset);
}
