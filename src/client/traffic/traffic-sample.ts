/** Collects the traffic reports of all brokers. Each covers a recent period, so one sample yields rates. */
import { ErrorCode } from '../../base/errors.ts';
import {
  ClientTrafficRequest,
  ClientTrafficResponse,
  LumpedTopic,
  type TrafficReport,
} from '../../protocol/extensions/client-traffic.ts';
import type { BestEffortAdmin } from '../admin/best-effort-admin.ts';
import { withMachines } from '../admin/cluster-description.ts';
import type { BrokerLocation } from '../machines.ts';
import { defineCall, DESCRIBE_CLUSTER } from '../apis.ts';
import { ClientError, responseError } from '../client-error.ts';

export const DEFAULT_TRAFFIC_WINDOW_MS = 15_000;
const CLIENT_TRAFFIC = defineCall(ClientTrafficRequest, ClientTrafficResponse);

export interface TrafficWarning {
  readonly code:
    | 'BROKER_UNREACHABLE'
    | 'BROKER_FENCED'
    | 'BROKER_UNSUPPORTED'
    | 'ACCOUNTING_DISABLED'
    | 'BROKER_RESTARTED'
    | 'ENTRIES_EVICTED';
  readonly nodeId: number;
  readonly message: string;
}

export interface TrafficSample {
  /** Empty if the brokers could not be listed. */
  readonly registered: readonly BrokerLocation[];
  /** By broker ID. Never empty. */
  readonly reports: ReadonlyMap<number, TrafficReport>;
  /** Brokers whose traffic is unknown. Each has a warning. */
  readonly missingBrokers: readonly number[];
  readonly warnings: readonly TrafficWarning[];
}

/** None of the brokers that responded accounts its traffic. */
export class TrafficUnavailableError extends Error {
  override readonly name = 'TrafficUnavailableError';
  readonly code = 'TRAFFIC_UNAVAILABLE';
}

type Outcome = TrafficReport | ClientError | 'fenced' | 'unsupported' | 'disabled';

/**
 * @throws ClientError if the caller may not describe the cluster, or no broker responds
 * @throws TrafficUnavailableError
 */
export async function sampleTraffic(admin: BestEffortAdmin, windowMs: number): Promise<TrafficSample> {
  const live = (await admin.metadata([])).brokers.map(({ nodeId }) => nodeId);
  const registered = await registeredBrokers(admin);
  const nodeIds = [...new Set([...live, ...registered.map(({ nodeId }) => nodeId)])].sort((a, b) => a - b);
  const outcomes = await Promise.all(
    nodeIds.map(async (nodeId) => (live.includes(nodeId) ? fetchReport(admin, nodeId, windowMs) : 'fenced')),
  );
  const reports = new Map<number, TrafficReport>();
  const warnings: TrafficWarning[] = [];
  for (const [i, outcome] of outcomes.entries()) {
    const nodeId = nodeIds[i] as number;
    if (typeof outcome === 'string' || outcome instanceof ClientError) {
      warnings.push(missingBrokerWarning(nodeId, outcome));
    } else {
      reports.set(nodeId, outcome);
      warnings.push(...reportWarnings(nodeId, outcome, windowMs));
    }
  }
  if (reports.size === 0) throw noReportsError(outcomes);
  return { registered, reports, missingBrokers: nodeIds.filter((nodeId) => !reports.has(nodeId)), warnings };
}

/** Includes the fenced brokers, which Metadata omits, if the cluster can list them (KIP-1073). */
async function registeredBrokers(admin: BestEffortAdmin): Promise<BrokerLocation[]> {
  const response = await admin.send('any', DESCRIBE_CLUSTER, (version) => ({
    includeClusterAuthorizedOperations: false,
    includeFencedBrokers: version >= 2,
    includeWorkers: true,
  }));
  // A broker that fails here also fails to report its traffic, which marks the sample as incomplete.
  if (response instanceof ClientError) return [];
  return withMachines(
    response.brokers.map(({ brokerId }) => ({ nodeId: brokerId })),
    response.workers,
  );
}

async function fetchReport(admin: BestEffortAdmin, nodeId: number, windowMs: number): Promise<Outcome> {
  const response = await admin.send(nodeId, CLIENT_TRAFFIC, () => ({
    topics: [],
    trafficWindowMs: windowMs,
  }));
  if (response instanceof ClientError)
    return response.reason === 'VERSION_UNSUPPORTED' ? 'unsupported' : response;
  const { errorCode, traffic } = response;
  if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    throw responseError('describe client traffic', errorCode, 'Describe on the cluster is required');
  if (errorCode !== ErrorCode.NONE) return responseError('describe client traffic', errorCode);
  if (traffic === null) return 'unsupported';
  return traffic.isEnabled ? traffic : 'disabled';
}

function missingBrokerWarning(nodeId: number, outcome: Exclude<Outcome, TrafficReport>): TrafficWarning {
  const warning = (code: TrafficWarning['code'], reason: string): TrafficWarning => ({
    code,
    nodeId,
    message: `The traffic of broker ${nodeId} is missing: ${reason}.`,
  });
  if (outcome instanceof ClientError) return warning('BROKER_UNREACHABLE', outcome.message);
  if (outcome === 'fenced') return warning('BROKER_FENCED', 'it is down or fenced');
  return outcome === 'disabled'
    ? warning('ACCOUNTING_DISABLED', 'its odradek.traffic.accounting.max.bytes is 0')
    : warning('BROKER_UNSUPPORTED', 'it runs Apache Kafka or an older Odradek release');
}

function* reportWarnings(nodeId: number, report: TrafficReport, windowMs: number): Iterable<TrafficWarning> {
  if (report.windowMs < windowMs) {
    const message = `Broker ${nodeId} started ${Math.ceil(report.windowMs / 1000)} s ago; its rates cover only that time.`;
    yield { code: 'BROKER_RESTARTED', nodeId, message };
  }
  const hasEvicted = report.clients.some(
    ({ clientId, topics }) => clientId === null || topics.some(({ name }) => name === LumpedTopic.EVICTED),
  );
  if (hasEvicted) {
    const message =
      `Broker ${nodeId} reached odradek.traffic.accounting.max.bytes and counts its least busy clients or ` +
      'topics as "(evicted)". Other rows may be too low by that amount.';
    yield { code: 'ENTRIES_EVICTED', nodeId, message };
  }
}

function noReportsError(outcomes: readonly Outcome[]): Error {
  if (outcomes.includes('disabled'))
    return new TrafficUnavailableError(
      'Client traffic is unavailable because odradek.traffic.accounting.max.bytes is 0.',
    );
  if (outcomes.includes('unsupported'))
    return new TrafficUnavailableError(
      'Client traffic is unavailable: Apache Kafka and older Odradek releases do not report it.',
    );
  return (
    outcomes.find((outcome) => outcome instanceof ClientError) ??
    responseError('describe client traffic', ErrorCode.BROKER_NOT_AVAILABLE)
  );
}
