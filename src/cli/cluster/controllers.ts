import { Admin } from '../../client/admin/admin.ts';
import { ClientError } from '../../client/client-error.ts';
import { describeConfigs, ResourceType } from '../../client/admin/configs.ts';
import {
  type ControllerEndpoint,
  parseEndpoint,
  type QuorumDescription,
} from '../../client/admin/quorum-admin.ts';
import type { Session } from '../session.ts';

/** Makes a running controller add itself as a voter (KIP-853). */
const AUTO_JOIN_CONFIG = 'controller.quorum.auto.join.enable';

/** Timeout for best-effort lookups. */
const BEST_EFFORT_TIMEOUT_MS = 2_000;

/** Endpoints of the registered controllers by node ID, one per listener name. */
export type ControllerEndpointMap = ReadonlyMap<number, readonly ControllerEndpoint[]>;

/**
 * Fetches all registered controllers, including observers, from the quorum leader. A response contains only
 * the endpoints for the listener that received the request, so every listener is queried.
 * @throws ClientError if the leader is unreachable
 */
export async function findControllers(
  session: Session,
  quorum: QuorumDescription,
): Promise<ControllerEndpointMap> {
  const controllers = new Map<number, ControllerEndpoint[]>();
  for (const endpoint of leaderEndpoints(quorum)) {
    const { brokers } = await withControllerAdmin(session, endpoint, (admin) => admin.describeCluster());
    for (const { nodeId, host, port } of brokers)
      controllers.set(nodeId, [...(controllers.get(nodeId) ?? []), { name: endpoint.name, host, port }]);
  }
  return controllers;
}

/** Like `findControllers`, but returns an empty map if the request fails. */
export async function tryFindControllers(
  session: Session,
  quorum: QuorumDescription,
): Promise<ControllerEndpointMap> {
  return (await nullOnClientError(findControllers(session, quorum))) ?? new Map();
}

/** Whether the controller is running with auto-join enabled. Returns false if its config cannot be read. */
export async function hasAutoJoinEnabled(
  session: Session,
  quorum: QuorumDescription,
  nodeId: number,
): Promise<boolean> {
  const [endpoint] = leaderEndpoints(quorum);
  if (endpoint === undefined) return false;
  const resource = { type: ResourceType.BROKER, name: String(nodeId) };
  const timeoutMs = Math.min(session.timeoutMs, BEST_EFFORT_TIMEOUT_MS);
  const results = await nullOnClientError(
    withControllerAdmin({ ...session, timeoutMs }, endpoint, (admin) =>
      describeConfigs(admin, [resource], [AUTO_JOIN_CONFIG]),
    ),
  );
  return results?.[0]?.configs.find(({ name }) => name === AUTO_JOIN_CONFIG)?.value === 'true';
}

function leaderEndpoints({ replicas }: QuorumDescription): ControllerEndpoint[] {
  const leader = replicas.find(({ role }) => role === 'leader');
  return (leader?.endpoints ?? []).map(parseEndpoint).filter((endpoint) => endpoint !== null);
}

/**
 * Runs `request` with an admin client bootstrapped from the given controller endpoint.
 * @throws ClientError without retrying if the endpoint is unreachable
 */
async function withControllerAdmin<T>(
  { ports, clientOptions, timeoutMs }: Session,
  { host, port }: ControllerEndpoint,
  request: (admin: Admin) => Promise<T>,
): Promise<T> {
  const admin = new Admin(ports, {
    ...clientOptions,
    bootstrap: [`${host.includes(':') ? `[${host}]` : host}:${port}`],
    bootstrapsFromControllers: true,
    timeoutMs,
    requestTimeoutMs: timeoutMs,
  });
  try {
    await admin.probe();
    return await request(admin);
  } finally {
    admin.close();
  }
}

async function nullOnClientError<T>(response: Promise<T>): Promise<T | null> {
  try {
    return await response;
  } catch (error) {
    if (error instanceof ClientError) return null;
    throw error;
  }
}
