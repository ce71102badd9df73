import { NO_NODE } from '../election-state.ts';
import { pickEndpoint } from './message-validation.ts';
import type { Destination, OutboundRequest } from '../raft-api.ts';
import type { Quorum } from '../quorum.ts';
import type { Endpoint } from '../voter-set.ts';

type Body<K> = Extract<OutboundRequest, { readonly apiKey: K }>['body'];

/** Sends a request if the destination is ready. Returns its correlation ID, or null if nothing was sent. */
export function send<K extends OutboundRequest['apiKey']>(
  quorum: Quorum,
  destination: Destination,
  request: { readonly apiKey: K; readonly body: Body<K>; readonly minVersion?: number },
): number | null {
  const { nowMs, requests, options } = quorum;
  if (!requests.isReady(destination, nowMs)) return null;
  const correlationId = quorum.nextCorrelationId();
  requests.onSent({
    correlationId,
    apiKey: request.apiKey,
    destination,
    deadlineMs: nowMs + options.timeouts.requestTimeoutMs,
    epoch: quorum.epoch,
    role: quorum.role,
    logEndOffset: quorum.log.endOffset,
    logGeneration: quorum.log.generation,
  });
  const effect = {
    type: 'send',
    correlationId,
    destination,
    apiKey: request.apiKey,
    minVersion: request.minVersion ?? 0,
    body: request.body,
  } as OutboundRequest;
  quorum.emitMessage(effect);
  return correlationId;
}

/** Returns null if the voter's endpoint is unknown. */
export function voterDestination(quorum: Quorum, voterId: number): Destination | null {
  return nodeDestination(quorum, voterId, quorum.voters.endpointsOf(voterId));
}

/** Returns null if `endpoints` does not include the controller listener. */
export function nodeDestination(
  quorum: Quorum,
  id: number,
  endpoints: readonly Endpoint[],
): Destination | null {
  const endpoint = pickEndpoint(quorum, endpoints);
  if (id === NO_NODE || endpoint === null) return null;
  return { kind: 'node', id, host: endpoint.host, port: endpoint.port };
}

/** Returns the configured bootstrap servers, or the static voters if there are none, excluding this node. */
function bootstrapDestinations(quorum: Quorum): readonly Destination[] {
  const { bootstrapServers, configuredVoters, nodeId } = quorum.options;
  const localEndpoint = pickEndpoint(quorum, quorum.options.endpoints);
  const endpoints: readonly { readonly host: string; readonly port: number }[] =
    bootstrapServers.length > 0
      ? bootstrapServers
      : configuredVoters.voters
          .filter(({ voterId }) => voterId !== nodeId)
          .flatMap((voter) => pickEndpoint(quorum, voter.endpoints) ?? []);
  return endpoints
    .filter(({ host, port }) => host !== localEndpoint?.host || port !== localEndpoint.port)
    .map(({ host, port }, id) => ({ kind: 'bootstrap', id, host, port }));
}

/**
 * Returns the bootstrap servers to fetch from now. Responsive servers are queried one at a time, in random
 * order. Unresponsive servers are queried in parallel whenever they are ready, so that their timeouts do not
 * delay discovery.
 */
export function readyBootstrapServers(quorum: Quorum): Destination[] {
  const { requests, nowMs, options } = quorum;
  const servers = bootstrapDestinations(quorum);
  const unresponsive = servers.filter(
    (server) => requests.isUnresponsive(server) && requests.isReady(server, nowMs),
  );
  const responsive = servers.filter((server) => !requests.isUnresponsive(server));
  const ready = responsive.filter((server) => requests.isReady(server, nowMs));
  const hasInFlight = responsive.some(
    (server) => !ready.includes(server) && !requests.isBackingOff(server, nowMs),
  );
  return hasInFlight || ready.length === 0 ? unresponsive : [options.random.pick(ready), ...unresponsive];
}
