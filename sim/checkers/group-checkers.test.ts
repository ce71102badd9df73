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

suite('a partition has one owner', () => {
  test('within a generation', () => {
    const story = new Story();
    story.synced('a', 1, ['t-0', 't-1']);
    story.synced('b', 1, ['t-2']);
    assert.equal(story.broken, null);
    story.synced('c', 1, ['t-1']);
    assert.match(story.broken ?? '', /has one owner/);
  });

  test('from one generation to the next, while the former owner is a member for sure', () => {
    const story = new Story();
    story.synced('a', 1, ['t-0']);
    story.synced('b', 2, ['t-0']);
    assert.match(story.broken ?? '', /has one owner/);
  });

  test('which another may be once the former has let go, or its time is over', () => {
    const story = new Story();
    story.synced('a', 1, ['t-0', 't-1']);
    story.ledger.revoked('g', 'a', ['t-0']);
    story.synced('b', 2, ['t-0'], 0);
    story.synced('c', 3, ['t-0']);
    assert.equal(story.broken, null);
    story.synced('d', 4, ['t-1']);
    assert.match(story.broken ?? '', /has one owner/);
  });

  test('and who was not heard for long may have lost it before it joins anew', () => {
    const story = new Story();
    story.synced('a', 1, ['t-0']);
    story.world.clock.runFor(2_000);
    story.ledger.told(story.asks('a', 'join'), ErrorCode.NONE, { generation: 2, secureMs: 1_000 });
    story.synced('b', 3, ['t-0']);
    assert.equal(story.broken, null);
  });

  test('and the first generation comes again after a group has vanished, but not while it has members', () => {
    const kept = new Story();
    const vanishing = new Story(60_000);
    for (const story of [kept, vanishing]) {
      story.synced('a', 1, ['t-0']);
      story.world.clock.runFor(2_000);
      story.synced('b', 1, ['t-0']);
    }
    assert.match(kept.broken ?? '', /has one owner/);
    assert.equal(vanishing.broken, null);
    vanishing.synced('c', 1, ['t-0']);
    assert.match(vanishing.broken ?? '', /has one owner/);
  });

  test('unless it was removed by its instance id before it was told', () => {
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
    assert.match(story.broken ?? '', /has one owner/);
  });
});

suite('the generations of a group never go back', () => {
  test('for who asks after one was stable', () => {
    const story = new Story();
    const early = story.asks('b', 'heartbeat', { generation: 1 });
    story.synced('a', 2, []);
    story.ledger.told(early, ErrorCode.NONE, { generation: 1 });
    assert.equal(story.broken, null);
    story.commits('1:x', ErrorCode.NONE, 1);
    assert.match(story.broken ?? '', /never go back/);
  });

  test('until it is deleted', () => {
    const story = new Story();
    story.synced('a', 2, []);
    story.ledger.told(story.asks('x', 'delete-group'), ErrorCode.NONE);
    story.synced('a', 1, []);
    assert.equal(story.broken, null);
    story.synced('a', 0, []);
    assert.match(story.broken ?? '', /never go back/);
  });
});

suite('member epochs never go back', () => {
  const beats = (story: Story, actor: string, from: number, to: number): void =>
    story.ledger.told(story.asks(actor, 'consumer-heartbeat', { generation: from }), ErrorCode.NONE, {
      generation: to,
    });

  test('for a member, while others are behind it', () => {
    const story = new Story();
    beats(story, 'a', 0, 1);
    beats(story, 'b', 0, 2);
    beats(story, 'a', 1, 1);
    beats(story, 'a', 1, 2);
    assert.equal(story.broken, null);
    beats(story, 'a', 2, 1);
    assert.match(story.broken ?? '', /never go back/);
  });

  test('for the group that one joins, unless classic members were in it', () => {
    const mixed = new Story();
    mixed.asks('c', 'join');
    beats(mixed, 'a', 0, 5);
    beats(mixed, 'b', 0, 1);
    assert.equal(mixed.broken, null);
    const story = new Story();
    beats(story, 'a', 0, 5);
    beats(story, 'b', 0, 1);
    assert.match(story.broken ?? '', /never go back/);
  });
});

suite('a committed offset is kept', () => {
  test('until another is committed', () => {
    const story = new Story();
    story.reads(null);
    story.commits('1:x');
    story.reads('1:x');
    story.commits('2:x');
    assert.equal(story.broken, null);
    story.reads('1:x');
    assert.match(story.broken ?? '', /is kept/);
  });

  test('and is not lost', () => {
    const story = new Story();
    story.commits('1:x');
    story.reads(null);
    assert.match(story.broken ?? '', /is kept/);
  });

  test('also when nobody knew whether it was, once it was read', () => {
    const story = new Story();
    story.commits('1:x');
    story.commits('2:x', null);
    story.reads('1:x');
    story.reads('2:x');
    assert.equal(story.broken, null);
    story.reads('1:x');
    assert.match(story.broken ?? '', /is kept/);
  });

  test('and one that was refused, or that nobody committed, is not there', () => {
    const refused = new Story();
    refused.commits('1:x', ErrorCode.ILLEGAL_GENERATION);
    refused.reads('1:x');
    assert.match(refused.broken ?? '', /refused/);
    const invented = new Story();
    invented.reads('7:x');
    assert.match(invented.broken ?? '', /nobody committed/);
  });

  test('but may be deleted, and go when it has been unused for long enough', () => {
    const deleted = new Story();
    deleted.commits('1:x');
    const ask = deleted.asks('x', 'delete-offsets', { values: new Map([['t-0', 'deleted']]) });
    deleted.reads('1:x');
    deleted.ledger.told(ask, ErrorCode.NONE);
    deleted.reads(null);
    assert.equal(deleted.broken, null);
    deleted.reads('1:x');
    assert.match(deleted.broken ?? '', /is kept/);
    const expired = new Story(0);
    expired.commits('1:x');
    expired.reads(null);
    assert.equal(expired.broken, null);
  });
});

suite('who is not a member is refused', () => {
  test('after it has left', () => {
    const story = new Story();
    const early = story.asks('a', 'heartbeat');
    story.ledger.told(story.asks('a', 'leave'), ErrorCode.NONE);
    story.ledger.told(early, ErrorCode.NONE);
    assert.equal(story.broken, null);
    story.ledger.told(story.asks('a', 'heartbeat'), ErrorCode.NONE);
    assert.match(story.broken ?? '', /is refused/);
  });

  test('after another was told that it has its place', () => {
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
    assert.match(story.broken ?? '', /is refused/);
  });

  test('when it commits from outside of a group with members', () => {
    const story = new Story();
    story.synced('a', 1, []);
    const ask = story.asks('x', 'commit', { memberId: '', values: new Map([['t-0', '1:x']]) });
    story.ledger.told(ask, ErrorCode.NONE);
    assert.match(story.broken ?? '', /is refused/);
  });

  test('which it may do once another has taken the place of its only member, and has left', () => {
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
