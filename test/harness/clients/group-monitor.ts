import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import { type CommittedOffset, GroupAdmin } from '../../../src/client/admin/group-admin.ts';
import type { GroupDescription } from '../../../src/client/admin/group-description.ts';
import { Producer } from '../../../src/client/producer/producer.ts';
import { realPorts } from './real-ports.ts';
import { eventually } from '../wait.ts';

export interface MonitorTarget {
  readonly groupId: string;
  readonly topic: string;
  readonly partitions: number;
}

/** Produces sequential numbers to a topic and monitors the group that consumes them. */
export class GroupMonitor {
  readonly #target: MonitorTarget;
  readonly #producer: Producer;
  readonly #groups: GroupAdmin;
  #writtenCount = 0;

  private constructor(target: MonitorTarget, producer: Producer, groups: GroupAdmin) {
    this.#target = target;
    this.#producer = producer;
    this.#groups = groups;
  }

  /** Creates the topic and the clients, which are closed after the test. */
  static async start(t: TestContext, bootstrap: string, target: MonitorTarget): Promise<GroupMonitor> {
    const { ports, close } = realPorts();
    const options = { bootstrap: [bootstrap] };
    const admin = new Admin(ports, options);
    await admin.createTopics([{ name: target.topic, numPartitions: target.partitions }]);
    admin.close();
    const producer = new Producer(ports, options);
    const groups = new GroupAdmin(ports, options);
    t.after(async () => {
      producer.close();
      groups.close();
      await close();
    });
    return new GroupMonitor(target, producer, groups);
  }

  /**
   * Produces the next `count` numbers round-robin across the partitions.
   * @throws ClientError if a record is not acknowledged.
   */
  async write(count: number): Promise<void> {
    const { topic, partitions } = this.#target;
    const sent = Array.from({ length: count }, (_, i) => this.#writtenCount + i).map((number) =>
      this.#producer.send({ topic, partition: number % partitions, value: String(number) }),
    );
    this.#writtenCount += count;
    await Promise.all(sent);
  }

  async describe(): Promise<GroupDescription> {
    const [group] = await this.#groups.describeGroups([this.#target.groupId]);
    assert.ok(group !== undefined);
    return group;
  }

  async committed(): Promise<CommittedOffset[]> {
    return await this.#groups.committedOffsets(this.#target.groupId);
  }

  /**
   * Waits until the group is stable with `memberCount` members and each partition has exactly one owner. With
   * a count of 0, waits until the group is empty.
   */
  async waitUntilStable(memberCount: number, timeoutMs: number): Promise<void> {
    const { partitions } = this.#target;
    let lastState = '';
    await eventually(
      `the group is stable with ${memberCount} members`,
      async () => {
        const { state, members } = await this.describe();
        const owned = members.flatMap(({ assignment }) => assignment.map(({ partition }) => partition));
        lastState = `${state}: ${members.map(({ assignment }) => assignment.length).join()}`;
        if (members.length !== memberCount || state !== (memberCount === 0 ? 'Empty' : 'Stable'))
          return false;
        return memberCount === 0 || (owned.length === partitions && new Set(owned).size === partitions);
      },
      { timeoutMs },
    ).catch((error: unknown) => {
      throw new Error(`the group did not stabilize with ${memberCount} members; last seen as ${lastState}`, {
        cause: error,
      });
    });
  }

  /** Waits until `numbers` returns every number that was produced. */
  async waitUntilAllRead(numbers: () => readonly number[], timeoutMs: number): Promise<void> {
    await eventually('every record is read', () => new Set(numbers()).size === this.#writtenCount, {
      timeoutMs,
    }).catch(async (cause: unknown) => {
      throw new Error(await this.#describeUnread(new Set(numbers())), { cause });
    });
    assert.ok(numbers().every((number) => number >= 0 && number < this.#writtenCount));
  }

  /** Describes the unread offsets and the committed offset of each partition. */
  async #describeUnread(read: ReadonlySet<number>): Promise<string> {
    const { partitions } = this.#target;
    const committed = await this.committed();
    const lines = Array.from({ length: partitions }, (_, partition) => {
      const missing: number[] = [];
      for (let number = partition; number < this.#writtenCount; number += partitions)
        if (!read.has(number)) missing.push(Math.floor(number / partitions));
      const committedOffset = committed.find((offset) => offset.partition === partition)?.offset ?? 'nothing';
      return `partition ${partition}: unread offsets ${missing.join() || 'none'}; committed ${committedOffset}`;
    });
    return `not every record was read\n${lines.join('\n')}`;
  }

  /** Waits until the group has committed every produced record. */
  async waitUntilAllCommitted(timeoutMs: number): Promise<void> {
    await eventually(
      'all offsets are committed',
      async () =>
        (await this.committed()).reduce((sum, { offset }) => sum + offset, 0) === this.#writtenCount,
      { timeoutMs },
    );
  }
}
