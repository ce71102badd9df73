/** Maximum edit distance of a suggestion, as a fraction of the name's length. */
const MAX_DISTANCE_RATIO = 0.34;

/**
 * Returns the known name with the smallest edit distance to `name`, or null if none is close enough.
 * @param maxRatio maximum edit distance, as a fraction of the length of `name`
 */
export function nearestName(
  name: string,
  known: Iterable<string>,
  maxRatio: number = MAX_DISTANCE_RATIO,
): string | null {
  let best: string | null = null;
  // Starts just above the limit, so that only a candidate within the limit can improve on it.
  let bestDistance = Math.ceil(name.length * maxRatio) + 1;
  for (const candidate of known) {
    // The length difference is a lower bound on the distance.
    if (Math.abs(candidate.length - name.length) >= bestDistance) continue;
    const distance = editDistance(name, candidate);
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

/** Levenshtein distance. */
function editDistance(a: string, b: string): number {
  let previous = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const substitutionCost = (previous[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      row.push(Math.min(substitutionCost, (previous[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1));
    }
    previous = row;
  }
  return previous[b.length] ?? 0;
}
