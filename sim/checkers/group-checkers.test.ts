import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { Random } from '../../src/base/random.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import type { GroupAsk, GroupPartition } from '../groups/group-events.ts';
import { GroupLedger } from '../groups/ledger.ts';
import { World } from '../world.ts';

/** Feeds scripted requests and responses for one group to the checkers. */
class Story {
  readonly world: World;
  readonly ledger: GroupLedger;

  constructor(retentionMs: number | null = null) {
    this.world = new World(new Random(1), {
      print: null,
      isIdempotent: () => false,
      isRetained: () => false,
      looksInside: false,
      groups: { retentionMs, onAccepted: () => undefined },
    });
    this.ledger = new GroupLedger(this.world);
  }

  get broken(): string | null {
    return this.world.failure?.message ?? null;
  }

  asks(
    actor: string,
    api: GroupAsk['api'],
    more: Partial<Pick<GroupAsk, 'memberId' | 'instanceId' | 'generation' | 'values'>> = {},
  ): GroupAsk {
    return this.ledger.ask({ api, group: 'g', actor, memberId: actor, ...more });
  }

  /** Records a successful SyncGroup exchange. */
  synced(actor: string, generation: number, assigned: readonly GroupPartition[], secureMs = 1_000): void {
    const ask = this.asks(actor, 'sync', { generation });
    this.ledger.told(ask, ErrorCode.NONE, { generation, assigned, secureMs });
  }

  commits(value: string, errorCode: number | null = ErrorCode.NONE, generation = 1): void {
    const ask = this.asks('a', 'commit', { generation, values: new Map([['t-0', value]]) });
    this.ledger.told(ask, errorCode, { generation });
  }

  reads(value: string | null): void {
    this.ledger.told(this.asks('a', 'fetch'), ErrorCode.NONE, { found: new Map([['t-0', value]]) });
  }
}

suite('partition ownership checker', () => {
  test('detects two owners in one generation', () => {
    const story = new Story();
    story.synced('a', 1, ['t-0', 't-1']);
    story.synced('b', 1, ['t-2']);
    assert.equal(story.broken, null);
    story.synced('c', 1, ['t-1']);
    assert.match(story.broken ?? '', /has at most one owner/);
  });

  test('detects a new owner while the previous owner is guaranteed to be a member', () => {
    const story = new Story();
    story.synced('a', 1, ['t-0']);
    story.synced('b', 2, ['t-0']);
    assert.match(story.broken ?? '', /has at most one owner/);
  });

  test('allows a new owner only after the previous owner revokes the partition or times out', () => {
    const story = new Story();
    story.synced('a', 1, ['t-0', 't-1']);
    story.ledger.revoked('g', 'a', ['t-0']);
    story.synced('b', 2, ['t-0'], 0);
    story.synced('c', 3, ['t-0']);
    assert.equal(story.broken, null);
    story.synced('d', 4, ['t-1']);
    assert.match(story.broken ?? '', /has at most one owner/);
  });

  test('allows a member whose session may have expired to lose its partitions before rejoining', () => {
    const story = new Story();
    story.synced('a', 1, ['t-0']);
    story.world.clock.runFor(2_000);
    story.ledger.told(story.asks('a', 'join'), ErrorCode.NONE, { generation: 2, secureMs: 1_000 });
    story.synced('b', 3, ['t-0']);
    assert.equal(story.broken, null);
  });

  test('allows a generation to repeat after the group expires, but not while it has members', () => {
    const kept = new Story();
    const vanishing = new Story(60_000);
    for (const story of [kept, vanishing]) {
      story.synced('a', 1, ['t-0']);
      story.world.clock.runFor(2_000);
      story.synced('b', 1, ['t-0']);
    }
    assert.match(kept.broken ?? '', /has at most one owner/);
    assert.equal(vanishing.broken, null);
    vanishing.synced('c', 1, ['t-0']);
    assert.match(vanishing.broken ?? '', /has at most one owner/);
  });

  test('ignores an assignment to a static member that was removed while the response was in flight', () => {
    const story = new Story();
    const isTold = (ask: GroupAsk, generation: number): void =>
      story.ledger.told(ask, ErrorCode.NONE, { generation, assigned: ['t-0'], secureMs: 1_000 });
    const early = story.asks('a', 'sync', { instanceId: 'i', generation: 1 });
    const removal = story.asks('admin', 'leave', { memberId: '', instanceId: 'i' });
    isTold(early, 1);
    story.ledger.told(removal, ErrorCode.NONE);
    isTold(story.asks('b', 'sync', { generation: 2 }), 2);
    assert.equal(story.broken, null);
    story.ledger.revoked('g', 'b', null);
    isTold(story.asks('a', 'sync', { instanceId: 'i', generation: 3 }), 3);
    isTold(story.asks('b', 'sync', { generation: 4 }), 4);
    assert.match(story.broken ?? '', /has at most one owner/);
  });
});

suite('group generation checker', () => {
  test('detects a lower generation in a request sent after a generation became stable', () => {
    const story = new Story();
    const early = story.asks('b', 'heartbeat', { generation: 1 });
    story.synced('a', 2, []);
    story.ledger.told(early, ErrorCode.NONE, { generation: 1 });
    assert.equal(story.broken, null);
    story.commits('1:x', ErrorCode.NONE, 1);
    assert.match(story.broken ?? '', /generations never decrease/);
  });

  test('allows the generation to reset when the group is deleted', () => {
    const story = new Story();
    story.synced('a', 2, []);
    story.ledger.told(story.asks('x', 'delete-group'), ErrorCode.NONE);
    story.synced('a', 1, []);
    assert.equal(story.broken, null);
    story.synced('a', 0, []);
    assert.match(story.broken ?? '', /generations never decrease/);
  });
});

suite('member epoch checks', () => {
  const beats = (story: Story, actor: string, from: number, to: number): void =>
    story.ledger.told(story.asks(actor, 'consumer-heartbeat', { generation: from }), ErrorCode.NONE, {
      generation: to,
    });

  test('detect a decreasing member epoch, but allow members to lag behind each other', () => {
    const story = new Story();
    beats(story, 'a', 0, 1);
    beats(story, 'b', 0, 2);
    beats(story, 'a', 1, 1);
    beats(story, 'a', 1, 2);
    assert.equal(story.broken, null);
    beats(story, 'a', 2, 1);
    assert.match(story.broken ?? '', /generations never decrease/);
  });

  test('detect a joining member with an old epoch, unless the group had classic members', () => {
    const mixed = new Story();
    mixed.asks('c', 'join');
    beats(mixed, 'a', 0, 5);
    beats(mixed, 'b', 0, 1);
    assert.equal(mixed.broken, null);
    const story = new Story();
    beats(story, 'a', 0, 5);
    beats(story, 'b', 0, 1);
    assert.match(story.broken ?? '', /generations never decrease/);
  });
});

suite('committed offsets checker', () => {
  test('detects a read of an overwritten offset', () => {
    const story = new Story();
    story.reads(null);
    story.commits('1:x');
    story.reads('1:x');
    story.commits('2:x');
    assert.equal(story.broken, null);
    story.reads('1:x');
    assert.match(story.broken ?? '', /committed offsets are not lost/);
  });

  test('detects a lost commit', () => {
    const story = new Story();
    story.commits('1:x');
    story.reads(null);
    assert.match(story.broken ?? '', /committed offsets are not lost/);
  });

  test('treats a commit with an unknown outcome as applied once it has been read', () => {
    const story = new Story();
    story.commits('1:x');
    story.commits('2:x', null);
    story.reads('1:x');
    story.reads('2:x');
    assert.equal(story.broken, null);
    story.reads('1:x');
    assert.match(story.broken ?? '', /committed offsets are not lost/);
  });

  test('detects a read of an offset that was rejected or never committed', () => {
    const refused = new Story();
    refused.commits('1:x', ErrorCode.ILLEGAL_GENERATION);
    refused.reads('1:x');
    assert.match(refused.broken ?? '', /that commit was rejected/);
    const invented = new Story();
    invented.reads('7:x');
    assert.match(invented.broken ?? '', /was never committed/);
  });

  test('allows an offset to be deleted or to expire', () => {
    const deleted = new Story();
    deleted.commits('1:x');
    const ask = deleted.asks('x', 'delete-offsets', { values: new Map([['t-0', 'deleted']]) });
    deleted.reads('1:x');
    deleted.ledger.told(ask, ErrorCode.NONE);
    deleted.reads(null);
    assert.equal(deleted.broken, null);
    deleted.reads('1:x');
    assert.match(deleted.broken ?? '', /committed offsets are not lost/);
    const expired = new Story(0);
    expired.commits('1:x');
    expired.reads(null);
    assert.equal(expired.broken, null);
  });
});

suite('group membership checker', () => {
  test('detects an accepted request from a member that has left', () => {
    const story = new Story();
    const early = story.asks('a', 'heartbeat');
    story.ledger.told(story.asks('a', 'leave'), ErrorCode.NONE);
    story.ledger.told(early, ErrorCode.NONE);
    assert.equal(story.broken, null);
    story.ledger.told(story.asks('a', 'heartbeat'), ErrorCode.NONE);
    assert.match(story.broken ?? '', /non-members are rejected/);
  });

  test('detects an accepted request from a replaced static member', () => {
    const story = new Story();
    const joins = (actor: string, memberId: string): void => {
      const ask = story.asks(actor, 'join', { memberId: '', instanceId: 'i' });
      story.ledger.told(ask, ErrorCode.NONE, { generation: 1, memberId });
    };
    joins('a', 'i-1');
    joins('b', 'i-2');
    story.ledger.told(story.asks('b', 'sync', { memberId: 'i-2' }), ErrorCode.NONE, { generation: 1 });
    assert.equal(story.broken, null);
    story.ledger.told(story.asks('a', 'sync', { memberId: 'i-1' }), ErrorCode.NONE, { generation: 1 });
    assert.match(story.broken ?? '', /non-members are rejected/);
  });

  test('detects an accepted non-member commit while the group has members', () => {
    const story = new Story();
    story.synced('a', 1, []);
    const ask = story.asks('x', 'commit', { memberId: '', values: new Map([['t-0', '1:x']]) });
    story.ledger.told(ask, ErrorCode.NONE);
    assert.match(story.broken ?? '', /non-members are rejected/);
  });

  test('allows a non-member commit after the only member was replaced and its replacement left', () => {
    const story = new Story();
    const isTold = (ask: GroupAsk): void =>
      story.ledger.told(ask, ErrorCode.NONE, { generation: 1, memberId: ask.memberId, secureMs: 1_000 });
    isTold(story.asks('a', 'sync', { instanceId: 'i', generation: 1 }));
    isTold(story.asks('b', 'join', { instanceId: 'i' }));
    story.ledger.told(story.asks('b', 'leave', { instanceId: 'i' }), ErrorCode.NONE);
    const ask = story.asks('x', 'commit', { memberId: '', values: new Map([['t-0', '1:x']]) });
    story.ledger.told(ask, ErrorCode.NONE);
    assert.equal(story.broken, null);
  });
});
