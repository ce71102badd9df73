/** A line diff, using the greedy algorithm from Myers, "An O(ND) Difference Algorithm and Its Variations". */

export interface DiffLine {
  readonly change: 'same' | 'removed' | 'added';
  readonly text: string;
  /** Line numbers start at 1, and are null on the side that lacks the line. */
  readonly oldNumber: number | null;
  readonly newNumber: number | null;
}

/** Stands for a run of unchanged lines. */
export interface DiffGap {
  readonly change: 'gap';
  readonly lineCount: number;
}

/** With more edits, the lines between the first and the last change are shown as replaced. */
export const MAX_EDITS = 2_000;

type Change = DiffLine['change'];

export function diffLines(oldText: string, newText: string): DiffLine[] {
  const before = oldText.split('\n');
  const after = newText.split('\n');
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  while (head < shorter && before[head] === after[head]) head++;
  let tail = 0;
  while (tail < shorter - head && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const middle = shortestEdit(
    before.slice(head, before.length - tail),
    after.slice(head, after.length - tail),
  );
  let oldCount = 0;
  let newCount = 0;
  return [...repeat('same', head), ...middle, ...repeat('same', tail)].map((change) => ({
    change,
    text: (change === 'added' ? after[newCount] : before[oldCount]) ?? '',
    oldNumber: change === 'added' ? null : ++oldCount,
    newNumber: change === 'removed' ? null : ++newCount,
  }));
}

/** Replaces unchanged lines that are more than `context` lines from a change with gaps. */
export function collapseUnchanged(lines: readonly DiffLine[], context: number): (DiffLine | DiffGap)[] {
  const collapsed: (DiffLine | DiffGap)[] = [];
  for (const [index, line] of lines.entries()) {
    const nearby = lines.slice(Math.max(0, index - context), index + context + 1);
    const last = collapsed.at(-1);
    if (nearby.some(({ change }) => change !== 'same')) collapsed.push(line);
    else if (last?.change === 'gap')
      collapsed[collapsed.length - 1] = { ...last, lineCount: last.lineCount + 1 };
    else collapsed.push({ change: 'gap', lineCount: 1 });
  }
  return collapsed;
}

function shortestEdit(before: readonly string[], after: readonly string[]): Change[] {
  // rounds[d][k + d] is the furthest index of `before` that d edits reach on diagonal k.
  const rounds: Int32Array[] = [];
  for (let edits = 0; edits <= MAX_EDITS; edits++) {
    const round = new Int32Array(2 * edits + 1);
    rounds.push(round);
    for (let diagonal = -edits; diagonal <= edits; diagonal += 2) {
      let x = edits === 0 ? 0 : lastEdit(rounds, edits, diagonal).x;
      while (x < before.length && before[x] === after[x - diagonal]) x++;
      round[diagonal + edits] = x;
      if (x >= before.length && x - diagonal >= after.length) return traceBack(rounds, diagonal);
    }
  }
  return [...repeat('removed', before.length), ...repeat('added', after.length)];
}

/** The edit that leads to a diagonal in a round, and the index of `before` after that edit. */
function lastEdit(rounds: Int32Array[], edits: number, diagonal: number): { change: Change; x: number } {
  const previous = rounds[edits - 1];
  const afterAdding = previous?.[diagonal + edits] ?? -1;
  const afterRemoving = (previous?.[diagonal + edits - 2] ?? -2) + 1;
  return afterAdding >= afterRemoving
    ? { change: 'added', x: afterAdding }
    : { change: 'removed', x: afterRemoving };
}

function traceBack(rounds: Int32Array[], finalDiagonal: number): Change[] {
  const runs: Change[][] = [];
  let diagonal = finalDiagonal;
  for (let edits = rounds.length - 1; edits > 0; edits--) {
    const { change, x } = lastEdit(rounds, edits, diagonal);
    runs.push([change, ...repeat('same', (rounds[edits]?.[diagonal + edits] ?? x) - x)]);
    diagonal += change === 'added' ? 1 : -1;
  }
  runs.push(repeat('same', rounds[0]?.[0] ?? 0));
  return runs.reverse().flat();
}

function repeat(change: Change, count: number): Change[] {
  return Array.from({ length: count }, () => change);
}
