import type { MirrorProblem } from '../../protocol/mirrors/mirror-status.ts';

/** The problems of synchronization and cutover, and whether each can pass without a change to the mirror. */
const PASSES_BY_WAITING = {
  'acls-not-copied': false,
  'acls-not-enforced': false,
  'config-rejected': false,
  'configs-unreadable': false,
  'cutover-rejected': false,
  'destination-unavailable': true,
  'failing-over': false,
  'group-active-here': true,
  'group-active-on-source': true,
  'groups-hidden': false,
  lag: true,
  'local-offsets-ahead': false,
  'local-offsets-behind': false,
  'no-topics': false,
  'offsets-denied': false,
  'offsets-unreadable': true,
  'offsets-unstable': true,
  'open-transactions': true,
  'outcome-unknown': true,
  'partitions-not-mirrored': true,
  paused: false,
  'pending-offsets-unchecked': false,
  'share-group': false,
  'source-cluster-changed': false,
  'source-deleted': false,
  'source-recreated': false,
  'source-unavailable': true,
  'source-written': true,
  stopped: false,
  'tombstones-unchecked': false,
  'topic-exists': false,
  'topic-not-attached': true,
  'topic-rejected': false,
  'unknown-topic': false,
} as const;

export type ProblemCode = keyof typeof PASSES_BY_WAITING;

const MAX_LISTED_NAMES = 5;
const MAX_PROBLEMS_PER_CODE = 100;

export function passesByWaiting({ code }: Pick<MirrorProblem, 'code'>): boolean {
  return Object.hasOwn(PASSES_BY_WAITING, code) && PASSES_BY_WAITING[code as ProblemCode];
}

export function blocker(code: ProblemCode, topic: string | null, message: string): MirrorProblem {
  return { code, severity: 'blocker', topic, message };
}

export function warning(code: ProblemCode, topic: string | null, message: string): MirrorProblem {
  return { code, severity: 'warning', topic, message };
}

export function isBlocker({ severity }: MirrorProblem): boolean {
  return severity === 'blocker';
}

/** Puts the blockers first, removes duplicates, and keeps a bounded number for each code. */
export function summarize(problems: readonly MirrorProblem[]): MirrorProblem[] {
  const distinct = Map.groupBy(problems, ({ topic, message }) => `${topic} ${message}`);
  const sorted = [...distinct.values()]
    .flatMap((same) => same.slice(0, 1))
    .sort((a, b) => Number(isBlocker(b)) - Number(isBlocker(a)));
  const alike = Map.groupBy(sorted, ({ code, severity }) => `${code} ${severity}`);
  return [...alike.values()].flatMap((all) => all.slice(0, MAX_PROBLEMS_PER_CODE));
}

/** Lists the first few names and counts the rest. */
export function someNames(names: readonly (string | number)[]): string {
  const more = names.length - MAX_LISTED_NAMES;
  return `${names.slice(0, MAX_LISTED_NAMES).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

export function uncheckedTombstones(mirror: string, names: readonly string[]): MirrorProblem[] {
  if (names.length === 0) return [];
  const message =
    `The source compacted records of ${someNames(names.toSorted())} before they were copied. To rule out ` +
    `missed tombstones and transaction markers, run "odradek mirror verify ${mirror}" when there is no lag.`;
  return [warning('tombstones-unchecked', null, message)];
}
