import { Violation } from '../checkers/checker.ts';
import { DEFAULT_EVENTS, type RaftResult, type RaftRun, simulateRaft } from './run.ts';

const MAX_RUNS = 400;

/**
 * Searches for a smaller run that violates the same invariant as `failed`, first with fewer fault kinds and
 * then with fewer events before healing. Any change alters the rest of the run, so each candidate is
 * simulated.
 * @param note receives progress messages
 * @param simulate runs a candidate
 */
export function shrink(
  run: RaftRun,
  failed: RaftResult,
  note: (line: string) => void,
  simulate: (run: RaftRun) => RaftResult = simulateRaft,
): RaftRun {
  const invariant = invariantOf(failed);
  let runs = 0;
  let best: RaftRun = { ...run, scenario: failed.scenario.name };
  let fewestEvents = run.events ?? DEFAULT_EVENTS;
  const attempt = (smaller: RaftRun): boolean => {
    if (++runs > MAX_RUNS) return false;
    const result = simulate({ ...smaller, print: undefined });
    if (result.failure === null || invariantOf(result) !== invariant) return false;
    best = smaller;
    fewestEvents = Math.min(fewestEvents, smaller.events ?? fewestEvents, result.events);
    return true;
  };
  for (const kind of ['network-noise', ...Object.keys(failed.scenario.faults)]) {
    const without = [...(best.without ?? []), kind];
    if (attempt({ ...best, without })) note(`fails without ${without.join(', ')}`);
  }
  // Binary search for a small event count that still fails. Failure is not monotonic in the count, so this
  // may miss the minimum.
  let failingEvents = fewestEvents;
  if (attempt({ ...best, events: failingEvents })) {
    let passingEvents = 0;
    while (failingEvents - passingEvents > 1) {
      const middle = (failingEvents + passingEvents) >> 1;
      if (attempt({ ...best, events: middle })) failingEvents = middle;
      else passingEvents = middle;
    }
  }
  note(`fails with ${best.events ?? DEFAULT_EVENTS} events; ${runs} runs`);
  return best;
}

function invariantOf({ failure }: RaftResult): string {
  if (failure instanceof Violation) return failure.invariant;
  return failure?.message ?? '';
}
