import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from './random.ts';
import { Timer, TimerWheel } from './timer-wheel.ts';

/** A clock that advances only in `runTo`. */
class ManualClock {
  nowMs = 1000.25;
  #scheduled: { deadlineMs: number; callback: () => void }[] = [];
  wakeups = 0;

  monotonicMs(): number {
    return this.nowMs;
  }

  schedule(deadlineMs: number, callback: () => void): object {
    const entry = { deadlineMs, callback };
    this.#scheduled.push(entry);
    return entry;
  }

  cancel(handle: object): void {
    this.#scheduled = this.#scheduled.filter((entry) => entry !== handle);
  }

  get pending(): number {
    return this.#scheduled.length;
  }

  runTo(targetMs: number): void {
    for (;;) {
      this.#scheduled.sort((a, b) => a.deadlineMs - b.deadlineMs);
      const first = this.#scheduled[0];
      if (first === undefined || first.deadlineMs > targetMs) break;
      this.#scheduled.shift();
      this.nowMs = Math.max(this.nowMs, first.deadlineMs);
      this.wakeups++;
      first.callback();
    }
    this.nowMs = targetMs;
  }
}

class RecordingTimer extends Timer {
  firedAtMs = -1;
  fired = 0;
  deadlineMs = 0;
  readonly clock: ManualClock;
  readonly onFired: (() => void) | undefined;

  constructor(clock: ManualClock, onFired?: () => void) {
    super();
    this.clock = clock;
    this.onFired = onFired;
  }

  override onDeadline(): void {
    this.fired++;
    this.firedAtMs = this.clock.nowMs;
    this.onFired?.();
  }
}

test('a timer fires once, no earlier than its deadline and at most 2 ms late', () => {
  const clock = new ManualClock();
  const timerWheel = new TimerWheel(clock);
  for (const delayMs of [0, 0.1, 1, 63, 64, 65, 4095, 4096, 4097, 262144, 262145, 20_000_000]) {
    const timer = new RecordingTimer(clock);
    const deadlineMs = clock.nowMs + delayMs;
    timerWheel.schedule(timer, deadlineMs);
    assert.equal(timer.scheduled, true);
    clock.runTo(deadlineMs - 0.01);
    assert.equal(timer.fired, 0, `early for ${delayMs}`);
    clock.runTo(deadlineMs + 2);
    assert.equal(timer.fired, 1, `late for ${delayMs}`);
    assert.equal(timer.scheduled, false);
    clock.runTo(deadlineMs + 100);
    assert.equal(timer.fired, 1);
  }
  assert.equal(timerWheel.size, 0);
  assert.equal(clock.pending, 0);
});

test('a deadline beyond the range of the wheel fires on time', () => {
  const clock = new ManualClock();
  const timerWheel = new TimerWheel(clock);
  const timer = new RecordingTimer(clock);
  const deadlineMs = clock.nowMs + 3 * 2 ** 30 + 12345;
  timerWheel.schedule(timer, deadlineMs);
  clock.runTo(deadlineMs - 1);
  assert.equal(timer.fired, 0);
  clock.runTo(deadlineMs + 2);
  assert.equal(timer.fired, 1);
});

test('canceling a timer does not affect other timers in the same slot', () => {
  const clock = new ManualClock();
  const timerWheel = new TimerWheel(clock);
  const timers = [0, 1, 2].map(() => new RecordingTimer(clock));
  for (const timer of timers) timerWheel.schedule(timer, clock.nowMs + 10);
  timerWheel.cancel(timers[1] as RecordingTimer);
  timerWheel.cancel(timers[1] as RecordingTimer);
  clock.runTo(clock.nowMs + 20);
  assert.deepEqual(
    timers.map((timer) => timer.fired),
    [1, 0, 1],
  );
});

test('a callback may cancel a timer in the same slot and reschedule itself', () => {
  const clock = new ManualClock();
  const timerWheel = new TimerWheel(clock);
  const canceledTimer = new RecordingTimer(clock);
  let rounds = 0;
  const first: RecordingTimer = new RecordingTimer(clock, () => {
    timerWheel.cancel(canceledTimer);
    if (++rounds < 3) timerWheel.schedule(first, clock.nowMs);
  });
  timerWheel.schedule(first, clock.nowMs + 5);
  timerWheel.schedule(canceledTimer, clock.nowMs + 5);
  clock.runTo(clock.nowMs + 50);
  assert.equal(first.fired, 3);
  assert.equal(canceledTimer.fired, 0);
  assert.equal(timerWheel.size, 0);
});

test('an empty wheel does not keep waking up', () => {
  const clock = new ManualClock();
  const timerWheel = new TimerWheel(clock);
  const timer = new RecordingTimer(clock);
  timerWheel.schedule(timer, clock.nowMs + 10);
  timerWheel.cancel(timer);
  clock.runTo(clock.nowMs + 1_000_000);
  assert.ok(clock.wakeups <= 1);
});

test('closing the wheel cancels all timers and the clock timer', () => {
  const clock = new ManualClock();
  const timerWheel = new TimerWheel(clock);
  const timers = [3, 70, 70, 5000].map((delayMs) => {
    const timer = new RecordingTimer(clock);
    timerWheel.schedule(timer, clock.nowMs + delayMs);
    return timer;
  });
  timerWheel.close();
  assert.equal(timerWheel.size, 0);
  assert.equal(clock.pending, 0);
  clock.runTo(clock.nowMs + 10_000);
  assert.ok(timers.every((timer) => timer.fired === 0 && !timer.scheduled));
});

test('timers fire in order and on time under random rescheduling and cancellation', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new Random(seed);
    const clock = new ManualClock();
    const timerWheel = new TimerWheel(clock);
    const live = new Set<RecordingTimer>();
    let lastTick = 0;
    const scheduleRandomTimer = (): void => {
      const timer: RecordingTimer = new RecordingTimer(clock, () => {
        assert.ok(timer.tick >= lastTick, 'order');
        lastTick = timer.tick;
        assert.ok(clock.nowMs >= timer.deadlineMs, 'early');
        assert.ok(clock.nowMs < timer.deadlineMs + 2, `late by ${clock.nowMs - timer.deadlineMs}`);
        live.delete(timer);
      });
      timer.deadlineMs = clock.nowMs + random.below(2 ** random.between(1, 20)) + random.below(100) / 100;
      timerWheel.schedule(timer, timer.deadlineMs);
      live.add(timer);
    };
    for (let i = 0; i < 500; i++) {
      scheduleRandomTimer();
      if (random.chance(0.3)) {
        const timer = random.pick([...live]);
        timer.deadlineMs = clock.nowMs + 1 + random.below(5000);
        timerWheel.schedule(timer, timer.deadlineMs);
      }
      if (random.chance(0.2)) {
        const timer = random.pick([...live]);
        timerWheel.cancel(timer);
        live.delete(timer);
      }
      assert.equal(timerWheel.size, live.size);
      clock.runTo(clock.nowMs + random.below(200) + 0.5);
    }
    clock.runTo(clock.nowMs + 2 ** 21);
    assert.equal(live.size, 0);
    assert.equal(timerWheel.size, 0);
  }
});
