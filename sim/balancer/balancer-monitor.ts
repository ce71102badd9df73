import { MetadataImage } from '../../src/metadata/metadata-image.ts';
import { ClusterView } from '../checkers/balancer/cluster-view.ts';
import { MoveChecker } from '../checkers/balancer/move-checker.ts';
import { ThrottleChecker } from '../checkers/balancer/throttle-checker.ts';
import type { ClusterMachines } from '../cluster/cluster-machines.ts';
import type { World } from '../core/world.ts';
import { MetadataFollower } from './metadata-follower.ts';

/** Passes every committed metadata batch to the checkers. */
export class BalancerMonitor {
  view = new ClusterView(MetadataImage.EMPTY);
  readonly moves: MoveChecker;
  readonly throttles: ThrottleChecker;

  constructor(world: World, machines: ClusterMachines, maxMovesPerBroker: number) {
    this.moves = new MoveChecker(world, maxMovesPerBroker);
    this.throttles = new ThrottleChecker(this.moves);
    const follower = new MetadataFollower(machines.nodes, (image) => {
      const before = this.view;
      this.view = new ClusterView(image);
      this.moves.onBatch(before, this.view);
      this.throttles.onBatch(before, this.view);
    });
    machines.afterEvent = () => world.guard(() => follower.refresh());
  }
}
