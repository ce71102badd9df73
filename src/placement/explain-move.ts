import { unreachable } from '../base/assert.ts';
import { formatBytes } from '../base/units.ts';
import type { BrokerLoad, PlannedMove } from './placement.ts';

/**
 * Says why a partition moves.
 * @param loads the brokers before the plan
 * @param departures why brokers are leaving, as in `is being drained`
 */
export function explainMove(
  { before, replicas, goal }: PlannedMove,
  loads: readonly BrokerLoad[],
  departures: ReadonlyMap<number, string>,
): string {
  const removed = before.replicas.filter((id) => !replicas.includes(id));
  const involved = [...removed, ...replicas.filter((id) => !before.replicas.includes(id))];
  const list = (ids: readonly number[], format: (load: BrokerLoad) => string | number): string =>
    ids
      .flatMap((id) => loads.find((load) => load.id === id) ?? [])
      .map((load) => `${format(load)} on broker ${load.id}`)
      .join(', ');
  switch (goal) {
    case 'replication': {
      const causes = removed.flatMap((id) => {
        if (departures.has(id)) return `broker ${id} ${departures.get(id)}`;
        if (before.lost?.includes(id)) return `the log directory on broker ${id} is unusable`;
        return loads.some((load) => load.id === id) ? [] : `broker ${id} is not registered`;
      });
      return causes.join('; ') || 'the replication factor changes';
    }
    case 'machines':
      return 'two replicas share a machine';
    case 'racks':
      return 'two replicas share a rack';
    case 'disk-space':
      return `relieves a full disk (${list(involved, ({ diskPercent }) => `${diskPercent ?? '?'}%`)})`;
    case 'disk-balance': {
      const [source, destination] = [involved[0], involved.at(-1)].map((id) =>
        loads.find((load) => load.id === id),
      );
      const isUphill = (source?.sizeBytes ?? 0) < (destination?.sizeBytes ?? 0);
      const sizes = list(involved, ({ sizeBytes }) => (sizeBytes === null ? '?' : formatBytes(sizeBytes)));
      return `evens out bytes${isUphill ? ' in exchange for other replicas' : ''} (${sizes})`;
    }
    case 'replica-balance':
      return `evens out replicas per topic and in total (${list(involved, (load) => load.replicaCount)})`;
    case 'leader-balance': {
      const leaders = [before.replicas[0], replicas[0]] as number[];
      return `evens out leaders per topic and in total (${list(leaders, (load) => load.leaderCount)})`;
    }
    default:
      return unreachable(goal);
  }
}
