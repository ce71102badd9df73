import { Admin } from '../../src/client/admin/admin.ts';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { AmbiguousElection } from '../../src/controller/partitions/unclean-recovery.ts';
import { hasEvent } from '../core/log-check.ts';
import type { World } from '../core/world.ts';
import type { ClientHost } from '../replication/client-host.ts';
import type { ClusterMachines } from './cluster-machines.ts';

const CHECK_INTERVAL_MS = 1_000;

/** Simulates an operator who runs an unclean election, but only after the controller has asked for one. */
export function resolveAmbiguousElections(
  world: World,
  machines: ClusterMachines,
  createHost: () => ClientHost,
  beforeElection?: (topic: string, election: AmbiguousElection) => void,
): void {
  let admin: Admin | null = null;
  const schedule = (election: AmbiguousElection): void =>
    void world.clock.schedule(world.clock.monotonicMs() + CHECK_INTERVAL_MS, () => resolve(election));
  const resolve = (election: AmbiguousElection): void => {
    if (machines.findHealthProblem() !== null) return schedule(election);
    const separator = election.partition.lastIndexOf('-');
    const topic = election.partition.slice(0, separator);
    const partition = Number(election.partition.slice(separator + 1));
    const current = machines.activeController.image?.topics.byName(topic)?.partition(partition);
    if (current?.leaderEpoch !== election.leaderEpoch) return;
    world.note(`the operator elects a leader for ${election.partition}`);
    beforeElection?.(topic, election);
    if (admin === null) {
      const { ports, options } = createHost();
      admin = new Admin(ports, options);
    }
    electLeaders(admin, 'unclean', [{ topic, partition }]).then(
      () => schedule(election),
      (error: Error) => (error instanceof ClientError ? schedule(election) : world.fail(error)),
    );
  };
  for (const { machine } of machines.nodes)
    machine.logCheck.onLine = (line) => {
      if (hasEvent(line, 'controller.election_ambiguous')) schedule(JSON.parse(line) as AmbiguousElection);
    };
}
