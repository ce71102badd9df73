import type { X509Certificate } from 'node:crypto';
import { BrokerError } from '../../../../base/broker-error.ts';
import { describeHandshakeError } from '../../tls/handshake-errors.ts';
import type { NativeHandle, TlsBinding } from '../binding.ts';
import type { Connection } from '../connection.ts';
import { errorName } from '../system-error.ts';
import { contextOptions, type LoadedEndpoint } from './context-options.ts';
import { HandshakeStatus } from './tls-binding.ts';

/**
 * Maximum steps on the handshake threads, for a listener or for all outgoing connections. The others wait in
 * their runner, so a connection storm on one listener puts only this many ahead of another's handshake. A
 * step that signs with a 2048-bit RSA key takes about a millisecond.
 */
const MAX_STEPS_IN_FLIGHT = 8;
/** More than a handshake normally needs. A peer that trickles its input then waits like a new one. */
const MAX_PRIORITY_STEPS = 8;

/** Node's names for the `X509_V_ERR_*` codes that `describeHandshakeError` explains. */
const CERTIFICATE_ERRORS: ReadonlyMap<number, string> = new Map([
  [2, 'UNABLE_TO_GET_ISSUER_CERT'],
  [3, 'UNABLE_TO_GET_CRL'],
  [9, 'CERT_NOT_YET_VALID'],
  [10, 'CERT_HAS_EXPIRED'],
  [12, 'CRL_HAS_EXPIRED'],
  [18, 'DEPTH_ZERO_SELF_SIGNED_CERT'],
  [19, 'SELF_SIGNED_CERT_IN_CHAIN'],
  [20, 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'],
  [21, 'UNABLE_TO_VERIFY_LEAF_SIGNATURE'],
  [23, 'CERT_REVOKED'],
  [26, 'INVALID_PURPOSE'],
]);

/** Receives the events of a handshake. */
export interface HandshakeObserver {
  /**
   * Examines the peer's trusted certificate, given in DER. Throwing rejects it with an alert. Must not call
   * the network.
   */
  inspect(certificate: Buffer): void;
  onSuccess(): void;
  /** The alert has been sent, if there is one. `onPeerClosed` follows once the peer has closed. */
  onFailure(problem: string): void;
  /** @param isSilent whether the peer never sent anything */
  onPeerClosed(isSilent: boolean): void;
}

/**
 * Runs the handshakes of one listener, or those of all outgoing connections, in the order they are ready.
 * Those that have responded to their peer go first: their signature is wasted if the peer times out.
 */
export class HandshakeRunner {
  readonly binding: TlsBinding;
  readonly handle: NativeHandle;
  readonly #contexts = new WeakMap<LoadedEndpoint, NativeHandle>();
  readonly #finishing = new Set<NativeHandshake>();
  readonly #ready = new Set<NativeHandshake>();
  readonly #inFlight = new Set<NativeHandshake>();
  #isScheduled = false;

  constructor(binding: TlsBinding, handle: NativeHandle) {
    this.binding = binding;
    this.handle = handle;
  }

  /** @throws BrokerError `TLS_INVALID` */
  contextFor(loaded: LoadedEndpoint): NativeHandle {
    try {
      const context = this.#contexts.get(loaded) ?? this.binding.tlsContext(contextOptions(loaded));
      this.#contexts.set(loaded, context);
      return context;
    } catch (cause) {
      const text = `Cannot use the TLS keys and certificates: ${(cause as Error).message}`;
      throw new BrokerError('TLS_INVALID', text, { cause });
    }
  }

  /** Continues the handshake's step if one is in flight, and otherwise queues a new one. */
  schedule(handshake: NativeHandshake): void {
    if (this.#inFlight.has(handshake)) handshake.advance();
    else (handshake.hasPriority ? this.#finishing : this.#ready).add(handshake);
    this.#scheduleRun();
  }

  /** Call when a step has ended or is no longer needed. */
  release(handshake: NativeHandshake): void {
    this.#finishing.delete(handshake);
    this.#ready.delete(handshake);
    this.#inFlight.delete(handshake);
    this.#scheduleRun();
  }

  #scheduleRun(): void {
    const isIdle = this.#finishing.size + this.#ready.size === 0;
    if (this.#isScheduled || isIdle || this.#inFlight.size >= MAX_STEPS_IN_FLIGHT) return;
    this.#isScheduled = true;
    setImmediate(() => this.#run());
  }

  #run(): void {
    this.#isScheduled = false;
    for (const queue of [this.#finishing, this.#ready])
      for (const handshake of queue) {
        if (this.#inFlight.size >= MAX_STEPS_IN_FLIGHT) return;
        queue.delete(handshake);
        this.#inFlight.add(handshake);
        handshake.advance();
      }
  }
}

export interface NativeHandshakeOptions {
  readonly runner: HandshakeRunner;
  readonly connection: Connection;
  readonly loaded: LoadedEndpoint;
  readonly peerRole: 'client' | 'server';
  /** For SNI, or empty. */
  readonly serverName: string;
  readonly observer: HandshakeObserver;
}

/** One handshake on the addon's OpenSSL session. It stops when its connection leaves the state `opening`. */
export class NativeHandshake {
  readonly #options: NativeHandshakeOptions;
  #isStarted = false;
  #awaitsHello = false;
  /** The finished steps, except those that found no complete ClientHello. */
  #stepCount = 0;
  /** Why the peer's certificate was rejected, which says more than OpenSSL's resulting error. */
  #rejection: string | null = null;

  constructor(options: NativeHandshakeOptions) {
    this.#options = options;
  }

  /** Whether the peer is known not to have sent a complete ClientHello. */
  get awaitsHello(): boolean {
    return this.#awaitsHello;
  }

  get hasPriority(): boolean {
    return this.#stepCount > 0 && this.#stepCount <= MAX_PRIORITY_STEPS;
  }

  /** Call when the handshake is new, and for each `Event.HANDSHAKE`. */
  wake(): void {
    this.#awaitsHello = false;
    this.#options.runner.schedule(this);
  }

  /** Call when the connection closes. */
  cancel(): void {
    this.#options.runner.release(this);
  }

  /** Starts a step, or attends to the one in flight. */
  advance(): void {
    const { runner, connection, peerRole, observer } = this.#options;
    if (connection.state !== 'opening' || (!this.#isStarted && !this.#start())) {
      this.cancel();
      return;
    }
    const { binding, handle } = runner;
    const status = binding.tlsHandshake(handle, connection.slot, connection.generation, this.#verify);
    if (status === HandshakeStatus.RUNNING) return;
    runner.release(this);
    if (status !== HandshakeStatus.NO_HELLO) this.#stepCount++;
    if (status === HandshakeStatus.DONE) observer.onSuccess();
    else if (status === HandshakeStatus.UNFINISHED) this.wake();
    else if (status === HandshakeStatus.NO_HELLO) this.#awaitsHello = true;
    else if (status < 0) {
      observer.onFailure(this.#rejection ?? describeTlsError(binding, -status, peerRole));
      this.wake();
    } else if (status !== HandshakeStatus.WAITING)
      observer.onPeerClosed(status === HandshakeStatus.PEER_SILENT);
  }

  #start(): boolean {
    const { runner, connection, loaded, serverName, observer } = this.#options;
    try {
      const { slot, generation } = connection;
      const context = runner.contextFor(loaded);
      const result = runner.binding.tlsStart(runner.handle, slot, generation, context, serverName);
      if (result < 0) throw new Error(`cannot create a TLS session: ${errorName(result)}`);
      this.#isStarted = true;
    } catch (error) {
      observer.onFailure((error as Error).message);
      observer.onPeerClosed(true);
    }
    return this.#isStarted;
  }

  readonly #verify = (certificate: Buffer, error: number, errorText: string): boolean => {
    const { loaded, peerRole, observer } = this.#options;
    try {
      if (error !== 0 && loaded.trust?.recheck(parseCertificate(certificate), peerRole) !== true)
        throw Object.assign(new Error(errorText), { code: CERTIFICATE_ERRORS.get(error) });
      observer.inspect(certificate);
      return true;
    } catch (rejection) {
      this.#rejection = describeHandshakeError(rejection as Error, peerRole);
      return false;
    }
  };
}

export function parseCertificate(der: Buffer): X509Certificate {
  return new (process.getBuiltinModule('node:crypto').X509Certificate)(der);
}

/** Explains an OpenSSL error code. */
export function describeTlsError(binding: TlsBinding, error: number, peerRole: 'client' | 'server'): string {
  const message = binding.tlsErrorText(error);
  // Node derives its error codes from the reason strings in the same way.
  const code = `ERR_SSL_${message.toUpperCase().replaceAll(' ', '_')}`;
  return describeHandshakeError({ code, message }, peerRole);
}
