/** Defines and implements `odradek cluster maintenance`. */
import { parseDurationMs } from '../../base/time.ts';
import type { Command } from 'commander';
import {
  describeMaintenance,
  isPermanent,
  type MaintenanceReport,
  NodeMaintenance,
  type WaitOptions,
} from '../../client/admin/maintenance/node-maintenance.ts';
import type { MaintenanceClient } from '../../client/admin/maintenance/node-snapshot.ts';
import { type ConnectionFlags, parseInteger, withControllerOptions } from '../command-options.ts';
import { type Example, withExamples } from '../help-examples.ts';
import { type Session, withSession } from '../session.ts';
import { ShutdownSignal } from '../shutdown-signal.ts';
import { PreconditionError } from './precondition-error.ts';

interface CheckFlags extends ConnectionFlags {
  readonly allowUnavailable?: boolean;
}

interface WaitFlags extends CheckFlags {
  readonly maxWait: string;
  readonly wait?: boolean;
}

const ALLOW_UNAVAILABLE = [
  '--allow-unavailable',
  'accept the outage of partitions without a spare replica, and of a quorum without a spare voter',
] as const;
const MAX_WAIT = ['--max-wait <duration>', 'fail after waiting this long', '10m'] as const;

const EXAMPLES: readonly Example[] = [
  ['Wait until node 2 is safe to stop', 'odradek cluster maintenance enter 2'],
  ['Return leadership to it after its restart', 'odradek cluster maintenance leave 2'],
  ['List the nodes in maintenance', 'odradek cluster maintenance status'],
];

/** @param inheritOptions passes a command's options on to its subcommand */
export function addMaintenanceCommand(
  cluster: Command,
  inheritOptions: (parent: Command, subcommand: Command) => void,
): void {
  const maintenance = withControllerOptions(cluster.command('maintenance'))
    .description('Move leadership off a node, and report when it is safe to stop.')
    .helpCommand(false)
    .hook('preSubcommand', inheritOptions);
  withControllerOptions(maintenance.command('enter <node-id>'))
    .description('Move leadership off a node and its workers. Exits with status 0 once it is safe to stop.')
    .option(...MAX_WAIT)
    .option(...ALLOW_UNAVAILABLE)
    .action(enter);
  withControllerOptions(maintenance.command('leave <node-id>'))
    .description('Wait until a node is back in sync, then end its maintenance and return leadership to it.')
    .option(...MAX_WAIT)
    .option('--no-wait', 'end the maintenance immediately, even if the node is down')
    .action(leave);
  withControllerOptions(maintenance.command('status [node-id]'))
    .description('List the nodes in maintenance, or check one and exit with status 0 if it is safe to stop.')
    .option(...ALLOW_UNAVAILABLE)
    .action(status);
  withExamples(maintenance, EXAMPLES);
}

async function enter(id: string, flags: WaitFlags): Promise<void> {
  const waitMs = parseDurationMs('--max-wait', flags.maxWait);
  await withNode(id, flags, async (session, node) => {
    const signal = new ShutdownSignal().abortSignal;
    printSafety(session, await node.enter({ ...withProgress(session, waitMs), signal }));
  });
}

async function leave(id: string, flags: WaitFlags): Promise<void> {
  const waitMs = parseDurationMs('--max-wait', flags.maxWait);
  // The bootstrap server may be the node that is starting.
  await withNode(id, { ...flags, waitsForBroker: flags.wait === true }, async (session, node) => {
    const report = await (flags.wait ? node.leave(withProgress(session, waitMs)) : node.leaveImmediately());
    printReport(
      session,
      report,
      `Node ${report.nodeId} is ${flags.wait ? 'in sync and ' : ''}out of maintenance.`,
    );
    if (report.obstacles.length === 0) return;
    const hint = flags.wait && report.inMaintenance ? '; if it will not return, use --no-wait' : '';
    session.fail(
      new PreconditionError(`node ${report.nodeId} is not back in service, and ${stateOf(report)}${hint}`),
    );
  });
}

async function status(id: string | undefined, flags: CheckFlags): Promise<void> {
  if (id !== undefined)
    return await withNode(id, flags, async (session, node) => printSafety(session, await node.check()));
  await withSession({ ...flags, toleratesUnreachableBrokers: true }, async (session) => {
    const { queue, list, warnings } = await describeMaintenance(clientOf(session));
    for (const warning of warnings) session.note(`warning: ${warning}`);
    if (session.json)
      session.out(JSON.stringify({ nodes: queue, enforced: list.isEnforced, warnings }, null, 2));
    else if (list.ids === null) session.out('No running broker supports maintenance.');
    else if (queue.length === 0) session.out('No node is in maintenance.');
    else for (const { nodeId } of queue) session.out(`Node ${nodeId} is in maintenance.`);
  });
}

async function withNode(
  id: string,
  flags: CheckFlags,
  action: (session: Session, node: NodeMaintenance) => Promise<void>,
): Promise<void> {
  const nodeId = parseInteger('node ID', id);
  await withSession({ ...flags, toleratesUnreachableBrokers: true }, (session) =>
    action(session, new NodeMaintenance(clientOf(session), nodeId, flags.allowUnavailable)),
  );
}

function clientOf({ admin, bootstrapsFromControllers, ports: { clock } }: Session): MaintenanceClient {
  return { admin, bootstrapsFromControllers, clock };
}

function withProgress(session: Session, waitMs: number): WaitOptions {
  let printed: readonly string[] = [];
  return {
    waitMs,
    onWait(obstacles): void {
      const messages = obstacles.map(({ message }) => message);
      for (const message of messages) if (!printed.includes(message)) session.note(`Waiting: ${message}`);
      printed = messages;
    },
  };
}

function printSafety(session: Session, report: MaintenanceReport): void {
  const { nodeId, obstacles } = report;
  const verdict = { safeToStop: obstacles.length === 0, ...report };
  printReport(
    session,
    verdict,
    `Node ${nodeId} is safe to stop. Afterwards, run "odradek cluster maintenance leave ${nodeId}".`,
  );
  if (verdict.safeToStop) return;
  const hint = obstacles.some(isPermanent)
    ? '; add replicas or voters, or accept the outage with --allow-unavailable'
    : '';
  session.fail(new PreconditionError(`node ${nodeId} is not safe to stop, and ${stateOf(report)}${hint}`));
}

function printReport(session: Session, report: MaintenanceReport, success: string): void {
  for (const warning of report.warnings) session.note(`warning: ${warning}`);
  if (session.json) session.out(JSON.stringify(report, null, 2));
  else if (report.obstacles.length === 0) session.out(success);
  else for (const { message } of report.obstacles) session.out(message);
}

function stateOf({ inMaintenance }: MaintenanceReport): string {
  if (inMaintenance === null) return 'may be in maintenance';
  return inMaintenance ? 'remains in maintenance' : 'is not in maintenance';
}
