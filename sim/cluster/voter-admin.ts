import { errorName } from '../../src/base/errors.ts';
import type { Random } from '../../src/base/random.ts';
import { defineCall } from '../../src/client/apis.ts';
import type { Call } from '../../src/client/call.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { PeerConnections } from '../../src/client/connection/peer-connections.ts';
import { UNSECURED } from '../../src/security/peer-security.ts';
import type { InitialVoter } from '../../src/node/format/initial-voters.ts';
import { AddRaftVoterRequest, AddRaftVoterResponse } from '../../src/protocol/messages/add-raft-voter.ts';
import {
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from '../../src/protocol/messages/remove-raft-voter.ts';
import type { VirtualNetwork } from '../virtual/network.ts';
import type { World } from '../core/world.ts';
import { BROKER_PORT } from './cluster-node.ts';

const ADD_RAFT_VOTER = defineCall(AddRaftVoterRequest, AddRaftVoterResponse);
const REMOVE_RAFT_VOTER = defineCall(RemoveRaftVoterRequest, RemoveRaftVoterResponse);
const TIMEOUT_MS = 5_000;

/** Removes controllers from the voter set and adds them back, sending each request to a random broker. */
export class VoterAdmin {
  readonly #world: World;
  readonly #random: Random;
  readonly #voters: readonly InitialVoter[];
  readonly #brokers: readonly string[];
  readonly #peerConnections: PeerConnections;

  constructor(
    world: World,
    network: VirtualNetwork,
    cluster: { readonly voters: readonly InitialVoter[]; readonly brokers: readonly string[] },
  ) {
    this.#world = world;
    this.#random = world.random.fork();
    this.#voters = cluster.voters;
    this.#brokers = cluster.brokers;
    const clock = world.clock.forHost();
    this.#peerConnections = new PeerConnections({
      security: UNSECURED,
      clock,
      network,
      clientId: network.name,
      requestTimeoutMs: TIMEOUT_MS,
    });
  }

  /** Adds or removes a random controller, regardless of whether it is currently a voter. */
  change(): void {
    const { nodeId: voterId, directoryId: voterDirectoryId, host, port } = this.#random.pick(this.#voters);
    const voter = { clusterId: null, voterId, voterDirectoryId };
    if (this.#random.chance(0.5)) return this.#send(REMOVE_RAFT_VOTER, voter, `removal of voter ${voterId}`);
    const listeners = [{ name: 'CONTROLLER', host, port }];
    const request = { ...voter, timeoutMs: TIMEOUT_MS, listeners, ackWhenCommitted: true };
    return this.#send(ADD_RAFT_VOTER, request, `addition of voter ${voterId}`);
  }

  #send<Request, Response extends { readonly errorCode: number }>(
    call: Call<Request, Response>,
    request: Request,
    description: string,
  ): void {
    const broker = this.#random.pick(this.#brokers);
    this.#peerConnections.send(
      { host: broker, port: BROKER_PORT },
      call,
      request,
      { timeoutMs: TIMEOUT_MS },
      (outcome) => {
        const result = outcome instanceof ClientError ? 'no response' : errorName(outcome.errorCode);
        this.#world.note(`${description} via ${broker}: ${result}`);
      },
    );
  }
}
