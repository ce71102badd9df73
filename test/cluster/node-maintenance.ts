/** Runs maintenance operations on a virtual cluster. */
import { Admin } from '../../src/client/admin/admin.ts';
import {
  type MaintenanceReport,
  NodeMaintenance,
} from '../../src/client/admin/maintenance/node-maintenance.ts';
import type { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

export const SETTINGS = { 'min.insync.replicas': '2' };
export const PATIENT = { waitMs: 100_000 };
export const BRIEF = { waitMs: 2_000 };

export function node(cluster: VirtualBrokers, id: number, allowsUnavailable = false): NodeMaintenance {
  const admin = new Admin(cluster.clientPorts, cluster.clientOptions);
  return new NodeMaintenance(
    { admin, clock: cluster.clock, bootstrapsFromControllers: false },
    id,
    allowsUnavailable,
  );
}

export async function codes(cluster: VirtualBrokers, report: Promise<MaintenanceReport>): Promise<string> {
  return (await cluster.wait(report)).obstacles.map(({ code }) => code).join();
}
