import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { Random } from '../../../src/base/random.ts';
import { ErrorCode } from '../../../src/base/errors.ts';
import type { GroupRequest, GroupPartition } from '../../groups/group-events.ts';
import { GroupLedger } from '../../groups/ledger.ts';
import { World } from '../../core/world.ts';

/** Feeds scripted requests and responses for one group to the checkers. */
class GroupFixture {
  readonly world: World;
  readonly ledger: GroupLedger;

  constructor(retentionMs: number | null = null) {
    this.world = new World(new Random(1), {
      print: null,
      isIdempotent: () => false,
      hasRetention: () => false,
      checkInternals: false,
      groups: { retentionMs, onAccepted: () => undefined },
    });
    this.ledger = new GroupLedger(this.world);
  }

  get violation(): string | null {
    return this.world.failure?.message ?? null;
  }

  send(
    actor: string,
    api: GroupRequest['api'],
    overrides: Partial<Pick<GroupRequest, 'memberId' | 'instanceId' | 'generation' | 'values'>> = {},
  ): GroupRequest {
    return this.ledger.recordRequest({ api, group: 'g', actor, memberId: actor, ...overrides });
  }

  /** Records a successful SyncGroup exchange. */
  sync(
    actor: string,
    generation: number,
    assigned: readonly GroupPartition[],
    guaranteedMembershipMs = 1_000,
  ): void {
    const request = this.send(actor, 'sync', { generation });
    this.ledger.recordResponse(request, ErrorCode.NONE, { generation, assigned, guaranteedMembershipMs });
  }

  commit(value: string, errorCode: number | null = ErrorCode.NONE, generation = 1): void {
    const request = this.send('a', 'commit', { generation, values: new Map([['t-0', value]]) });
    this.ledger.recordResponse(request, errorCode, { generation });
  }

  fetchOffset(value: string | null): void {
    this.ledger.recordResponse(this.send('a', 'fetch'), ErrorCode.NONE, { found: new Map([['t-0', value]]) });
  }
}

suite('partition ownership checker', () => {
  test('detects two owners in one generation', () => {
    const group = new GroupFixture();
    group.sync('a', 1, ['t-0', 't-1']);
    group.sync('b', 1, ['t-2']);
    assert.equal(group.violation, null);
    group.sync('c', 1, ['t-1']);
    assert.match(group.violation ?? '', /has at most one owner/);
  });

  test('detects a new owner while the previous owner is guaranteed to be a member', () => {
    const group = new GroupFixture();
    group.sync('a', 1, ['t-0']);
    group.sync('b', 2, ['t-0']);
    assert.match(group.violation ?? '', /has at most one owner/);
  });

  test('allows a new owner only after the previous owner revokes the partition or times out', () => {
    const group = new GroupFixture();
    group.sync('a', 1, ['t-0', 't-1']);
    group.ledger.recordRevocation('g', 'a', ['t-0']);
    group.sync('b', 2, ['t-0'], 0);
    group.sync('c', 3, ['t-0']);
    assert.equal(group.violation, null);
    group.sync('d', 4, ['t-1']);
    assert.match(group.violation ?? '', /has at most one owner/);
  });

  test('allows a member whose session may have expired to lose its partitions before rejoining', () => {
    const group = new GroupFixture();
    group.sync('a', 1, ['t-0']);
    group.world.clock.runFor(2_000);
    group.ledger.recordResponse(group.send('a', 'join'), ErrorCode.NONE, {
      generation: 2,
      guaranteedMembershipMs: 1_000,
    });
    group.sync('b', 3, ['t-0']);
    assert.equal(group.violation, null);
  });

  test('allows a generation to repeat after the group expires, but not while it has members', () => {
    const retained = new GroupFixture();
    const expiring = new GroupFixture(60_000);
    for (const group of [retained, expiring]) {
      group.sync('a', 1, ['t-0']);
      group.world.clock.runFor(2_000);
      group.sync('b', 1, ['t-0']);
    }
    assert.match(retained.violation ?? '', /has at most one owner/);
    assert.equal(expiring.violation, null);
    expiring.sync('c', 1, ['t-0']);
    assert.match(expiring.violation ?? '', /has at most one owner/);
  });

  test('ignores an assignment to a static member that was removed while the response was in flight', () => {
    const group = new GroupFixture();
    const respond = (request: GroupRequest, generation: number): void =>
      group.ledger.recordResponse(request, ErrorCode.NONE, {
        generation,
        assigned: ['t-0'],
        guaranteedMembershipMs: 1_000,
      });
    const early = group.send('a', 'sync', { instanceId: 'i', generation: 1 });
    const removal = group.send('admin', 'leave', { memberId: '', instanceId: 'i' });
    respond(early, 1);
    group.ledger.recordResponse(removal, ErrorCode.NONE);
    respond(group.send('b', 'sync', { generation: 2 }), 2);
    assert.equal(group.violation, null);
    group.ledger.recordRevocation('g', 'b', null);
    respond(group.send('a', 'sync', { instanceId: 'i', generation: 3 }), 3);
    respond(group.send('b', 'sync', { generation: 4 }), 4);
    assert.match(group.violation ?? '', /has at most one owner/);
  });
});

suite('group generation checker', () => {
  test('detects a lower generation in a request sent after a generation became stable', () => {
    const group = new GroupFixture();
    const early = group.send('b', 'heartbeat', { generation: 1 });
    group.sync('a', 2, []);
    group.ledger.recordResponse(early, ErrorCode.NONE, { generation: 1 });
    assert.equal(group.violation, null);
    group.commit('1:x', ErrorCode.NONE, 1);
    assert.match(group.violation ?? '', /generations never decrease/);
  });

  test('allows the generation to reset when the group is deleted', () => {
    const group = new GroupFixture();
    group.sync('a', 2, []);
    group.ledger.recordResponse(group.send('x', 'delete-group'), ErrorCode.NONE);
    group.sync('a', 1, []);
    assert.equal(group.violation, null);
    group.sync('a', 0, []);
    assert.match(group.violation ?? '', /generations never decrease/);
  });
});

suite('member epoch checks', () => {
  const heartbeat = (group: GroupFixture, actor: string, from: number, to: number): void =>
    group.ledger.recordResponse(
      group.send(actor, 'consumer-heartbeat', { generation: from }),
      ErrorCode.NONE,
      {
        generation: to,
      },
    );

  test('detect a decreasing member epoch, but allow members to lag behind each other', () => {
    const group = new GroupFixture();
    heartbeat(group, 'a', 0, 1);
    heartbeat(group, 'b', 0, 2);
    heartbeat(group, 'a', 1, 1);
    heartbeat(group, 'a', 1, 2);
    assert.equal(group.violation, null);
    heartbeat(group, 'a', 2, 1);
    assert.match(group.violation ?? '', /generations never decrease/);
  });

  test('detect a joining member with an old epoch, unless the group had classic members', () => {
    const mixed = new GroupFixture();
    mixed.send('c', 'join');
    heartbeat(mixed, 'a', 0, 5);
    heartbeat(mixed, 'b', 0, 1);
    assert.equal(mixed.violation, null);
    const group = new GroupFixture();
    heartbeat(group, 'a', 0, 5);
    heartbeat(group, 'b', 0, 1);
    assert.match(group.violation ?? '', /generations never decrease/);
  });
});

suite('committed offsets checker', () => {
  test('detects a read of an overwritten offset', () => {
    const group = new GroupFixture();
    group.fetchOffset(null);
    group.commit('1:x');
    group.fetchOffset('1:x');
    group.commit('2:x');
    assert.equal(group.violation, null);
    group.fetchOffset('1:x');
    assert.match(group.violation ?? '', /committed offsets are not lost/);
  });

  test('detects a lost commit', () => {
    const group = new GroupFixture();
    group.commit('1:x');
    group.fetchOffset(null);
    assert.match(group.violation ?? '', /committed offsets are not lost/);
  });

  test('treats a commit with an unknown outcome as applied once it has been read', () => {
    const group = new GroupFixture();
    group.commit('1:x');
    group.commit('2:x', null);
    group.fetchOffset('1:x');
    group.fetchOffset('2:x');
    assert.equal(group.violation, null);
    group.fetchOffset('1:x');
    assert.match(group.violation ?? '', /committed offsets are not lost/);
  });

  test('detects a read of an offset that was rejected or never committed', () => {
    const rejected = new GroupFixture();
    rejected.commit('1:x', ErrorCode.ILLEGAL_GENERATION);
    rejected.fetchOffset('1:x');
    assert.match(rejected.violation ?? '', /that commit was rejected/);
    const uncommitted = new GroupFixture();
    uncommitted.fetchOffset('7:x');
    assert.match(uncommitted.violation ?? '', /was never committed/);
  });

  test('allows an offset to be deleted or to expire', () => {
    const deleted = new GroupFixture();
    deleted.commit('1:x');
    const request = deleted.send('x', 'delete-offsets', { values: new Map([['t-0', 'deleted']]) });
    deleted.fetchOffset('1:x');
    deleted.ledger.recordResponse(request, ErrorCode.NONE);
    deleted.fetchOffset(null);
    assert.equal(deleted.violation, null);
    deleted.fetchOffset('1:x');
    assert.match(deleted.violation ?? '', /committed offsets are not lost/);
    const expired = new GroupFixture(0);
    expired.commit('1:x');
    expired.fetchOffset(null);
    assert.equal(expired.violation, null);
  });
});

suite('group membership checker', () => {
  test('detects an accepted request from a member that has left', () => {
    const group = new GroupFixture();
    const early = group.send('a', 'heartbeat');
    group.ledger.recordResponse(group.send('a', 'leave'), ErrorCode.NONE);
    group.ledger.recordResponse(early, ErrorCode.NONE);
    assert.equal(group.violation, null);
    group.ledger.recordResponse(group.send('a', 'heartbeat'), ErrorCode.NONE);
    assert.match(group.violation ?? '', /non-members are rejected/);
  });

  test('detects an accepted request from a replaced static member', () => {
    const group = new GroupFixture();
    const join = (actor: string, memberId: string): void => {
      const request = group.send(actor, 'join', { memberId: '', instanceId: 'i' });
      group.ledger.recordResponse(request, ErrorCode.NONE, { generation: 1, memberId });
    };
    join('a', 'i-1');
    join('b', 'i-2');
    group.ledger.recordResponse(group.send('b', 'sync', { memberId: 'i-2' }), ErrorCode.NONE, {
      generation: 1,
    });
    assert.equal(group.violation, null);
    group.ledger.recordResponse(group.send('a', 'sync', { memberId: 'i-1' }), ErrorCode.NONE, {
      generation: 1,
    });
    assert.match(group.violation ?? '', /non-members are rejected/);
  });

  test('detects an accepted non-member commit while the group has members', () => {
    const group = new GroupFixture();
    group.sync('a', 1, []);
    const request = group.send('x', 'commit', { memberId: '', values: new Map([['t-0', '1:x']]) });
    group.ledger.recordResponse(request, ErrorCode.NONE);
    assert.match(group.violation ?? '', /non-members are rejected/);
  });

  test('allows a non-member commit after the only member was replaced and its replacement left', () => {
    const group = new GroupFixture();
    const respond = (request: GroupRequest): void =>
      group.ledger.recordResponse(request, ErrorCode.NONE, {
        generation: 1,
        memberId: request.memberId,
        guaranteedMembershipMs: 1_000,
      });
    respond(group.send('a', 'sync', { instanceId: 'i', generation: 1 }));
    respond(group.send('b', 'join', { instanceId: 'i' }));
    group.ledger.recordResponse(group.send('b', 'leave', { instanceId: 'i' }), ErrorCode.NONE);
    const request = group.send('x', 'commit', { memberId: '', values: new Map([['t-0', '1:x']]) });
    group.ledger.recordResponse(request, ErrorCode.NONE);
    assert.equal(group.violation, null);
  });
});
