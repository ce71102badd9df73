/** An entry of `controller.quorum.voters`. */
export interface QuorumVoter {
  readonly nodeId: number;
  /** Without brackets, even for an IPv6 address. */
  readonly host: string;
  readonly port: number;
}

const VOTER = /^(\d{1,10})@(?:\[([\da-fA-F:.]+(?:%[\w.-]+)?)\]|([\w.-]+)):(\d{1,5})$/;

/** Parses `id@host:port` entries. Malformed or duplicate entries are passed to `report`. */
export function parseVoters(texts: readonly string[], report: (problem: string) => void): QuorumVoter[] {
  const voters: QuorumVoter[] = [];
  for (const text of texts) {
    const [, nodeId, bracketed, plain, port] = VOTER.exec(text) ?? [];
    if (nodeId === undefined || Number(port) > 65535) report(`"${text}" is not id@host:port`);
    else if (voters.some((voter) => voter.nodeId === Number(nodeId))) report(`duplicate node id ${nodeId}`);
    else voters.push({ nodeId: Number(nodeId), host: bracketed ?? plain ?? '', port: Number(port) });
  }
  return voters;
}

/** An entry of `controller.quorum.bootstrap.servers`. */
export interface QuorumServer {
  /** Without brackets, even for an IPv6 address. */
  readonly host: string;
  readonly port: number;
}

/** As in Kafka, a scheme before the host is accepted and ignored. */
const SERVER = /^(?:[\w.%-]*:\/\/)?(?:\[([\da-fA-F:.]+(?:%[\w.-]+)?)\]|([\w.%:-]+)):(\d{1,5})$/;

/** Parses `host:port` entries. Malformed entries are passed to `report`. */
export function parseServers(texts: readonly string[], report: (problem: string) => void): QuorumServer[] {
  const servers: QuorumServer[] = [];
  for (const text of texts) {
    const [, bracketed, plain, port] = SERVER.exec(text) ?? [];
    if (port === undefined || Number(port) > 65535) report(`"${text}" is not host:port`);
    else servers.push({ host: bracketed ?? plain ?? '', port: Number(port) });
  }
  return servers;
}
