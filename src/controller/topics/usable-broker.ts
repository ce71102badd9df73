/** What the replica placers have in common. */
import type { Random } from '../../base/random.ts';

/** A broker that replicas can be placed on. */
export interface UsableBroker {
  readonly id: number;
  readonly machineId: number;
  readonly rack: string | null;
  readonly fenced: boolean;
}

export function shuffle<T>(list: T[], random: Random): void {
  for (let i = list.length - 1; i > 0; i--) {
    const j = random.below(i + 1);
    [list[i], list[j]] = [list[j] as T, list[i] as T];
  }
}
