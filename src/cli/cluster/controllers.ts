import { Admin } from '../../client/admin.ts';
import { ClientError } from '../../client/client-error.ts';
import { describeConfigs, ResourceType } from '../../client/configs.ts';
import { type ControllerEndpoint, parseEndpoint, type QuorumDescription } from '../../client/quorum-admin.ts';
import { CLIENT_ID, type Session } from '../session.ts';

/** Makes a running controller add itself as a voter (KIP-853). */
const AUTO_JOIN = 'controller.quorum.auto.join.enable';

/** Timeout for best-effort lookups. */
const ASIDE_TIMEOUT_MS = 2_000;

/** Endpoints of the registered controllers by node ID, one per listener name. */
export type Controllers = ReadonlyMap<number, readonly ControllerEndpoint[]>;

/**
 * Fetches all registered controllers, including observers, from the quorum leader. A response contains only
 * the endpoints for the listener that received the request, so every listener is queried.
 * @throws ClientError if the leader is unreachable
 */
export async function findControllers(session: Session, quorum: QuorumDescription): Promise<Controllers> {
  const found = new Map<number, ControllerEndpoint[]>();
  for (const endpoint of leaderEndpoints(quorum)) {
    const { brokers } = await askAt(session, endpoint, (admin) => admin.describeCluster());
    for (const { nodeId, host, port } of brokers)
      found.set(nodeId, [...(found.get(nodeId) ?? []), { name: endpoint.name, host, port }]);
  }
  return found;
}

/** Like `findControllers`, but returns an empty map if the request fails. */
export async function findControllersIfPossible(
  session: Session,
  quorum: QuorumDescription,
): Promise<Controllers> {
  return (await unlessRefused(findControllers(session, quorum))) ?? new Map();
}

/** Whether the controller is running with auto-join enabled. Returns false if its config cannot be read. */
export async function joinsByItself(
  session: Session,
  quorum: QuorumDescription,
  nodeId: number,
): Promise<boolean> {
  const [endpoint] = leaderEndpoints(quorum);
  if (endpoint === undefined) return false;
  const resource = { type: ResourceType.BROKER, name: String(nodeId) };
  const timeoutMs = Math.min(session.timeoutMs, ASIDE_TIMEOUT_MS);
  const described = await unlessRefused(
    askAt({ ...session, timeoutMs }, endpoint, (admin) => describeConfigs(admin, [resource], [AUTO_JOIN])),
  );
  return described?.[0]?.configs.find(({ name }) => name === AUTO_JOIN)?.value === 'true';
}

function leaderEndpoints({ replicas }: QuorumDescription): ControllerEndpoint[] {
  const leader = replicas.find(({ role }) => role === 'leader');
  return (leader?.endpoints ?? []).map(parseEndpoint).filter((one) => one !== null);
}

/**
 * Runs `request` with an admin client bootstrapped from the given controller endpoint.
 * @throws ClientError without retrying if the endpoint is unreachable
 */
async function askAt<T>(
  { ports, security, timeoutMs }: Session,
  { host, port }: ControllerEndpoint,
  ask: (admin: Admin) => Promise<T>,
): Promise<T> {
  const admin = new Admin(ports, {
    bootstrap: [`${host.includes(':') ? `[${host}]` : host}:${port}`],
    security,
    ofControllers: true,
    timeoutMs,
    requestTimeoutMs: timeoutMs,
    clientId: CLIENT_ID,
  });
  try {
    await admin.probe();
    return await ask(admin);
  } finally {
    admin.close();
  }
}

async function unlessRefused<T>(answer: Promise<T>): Promise<T | null> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof ClientError) return null;
    throw error;
  }
}
