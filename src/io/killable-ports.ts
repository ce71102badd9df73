import { BrokerError } from '../base/broker-error.ts';
import type { Clock, TimerHandle } from './clock.ts';
import { DECLINED_JOB } from './compaction.ts';
import type { Compute } from './compute.ts';
import type { Disk } from './disk.ts';
import type { HttpListener, HttpServer } from './http.ts';
import type { Kerberos, KerberosContext } from './kerberos.ts';
import { KillableDisk, Liveness } from './killable-disk.ts';
import type { Handshake, Network, NetworkHandler } from './network.ts';
import type { ObjectStore, ObjectStoreConfig, OpenObjectStore } from './object-store.ts';
import type { Resources } from './resources.ts';
import type { Secrets } from './secrets.ts';

/** The ports owned by a single node. */
export interface NodePorts {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly network: Network;
  readonly compute: Compute;
  readonly http: HttpServer;
  readonly secrets: Secrets;
  readonly resources: Resources;
  readonly kerberos: Kerberos;
  readonly openObjectStore: OpenObjectStore;
}

/**
 * Wraps a node's ports so that a process crash can be simulated. After `kill`, no callback reaches the node,
 * its sockets are closed and its locks are released. Written data survives, as it would in the page cache.
 */
export class KillablePorts implements NodePorts {
  readonly clock: Clock;
  readonly disk: KillableDisk;
  readonly network: Network;
  readonly compute: Compute;
  readonly http: HttpServer;
  readonly secrets: Secrets;
  readonly resources: Resources;
  readonly kerberos: Kerberos;
  readonly #ports: NodePorts;
  readonly #timers = new Set<TimerHandle>();
  readonly #httpListeners = new Set<HttpListener>();
  readonly #objectStores: ObjectStore[] = [];
  readonly #liveness = new Liveness();

  /** @param ports closed by `kill`; if the node is not killed, their owner must close them */
  constructor(ports: NodePorts) {
    this.#ports = ports;
    this.clock = this.#guardedClock();
    this.disk = new KillableDisk(ports.disk, this.#liveness);
    this.network = this.#guardedNetwork();
    this.compute = this.#guardedCompute();
    this.http = this.#guardedHttp();
    this.secrets = this.#guardedSecrets();
    this.resources = this.#guardedResources();
    this.kerberos = this.#guardedKerberos();
  }

  /** Kills the node and calls `done` once a replacement can be started. */
  kill(done: () => void): void {
    const { clock, network, disk } = this.#ports;
    this.#liveness.isAlive = false;
    for (const timer of this.#timers) clock.cancel(timer);
    this.#timers.clear();
    for (const store of this.#objectStores) store.close();
    // Wait for every HTTP listener, the network and the disk.
    let remaining = this.#httpListeners.size + 2;
    const closed = (): void => {
      if (--remaining > 0) return;
      this.disk.releaseLocks();
      done();
    };
    for (const listener of this.#httpListeners) listener.close(closed);
    network.shutdown(closed);
    disk.close(closed);
  }

  openObjectStore(config: ObjectStoreConfig): ObjectStore {
    const store = this.#ports.openObjectStore(config);
    if (this.#liveness.isAlive) this.#objectStores.push(store);
    else store.close();
    return {
      put: (key, source, done) => store.put(key, source, this.#liveness.guard(done)),
      get: (key, range, done) => store.get(key, range, this.#liveness.guard(done)),
      download: (key, target, done) => store.download(key, target, this.#liveness.guard(done)),
      list: (prefix, afterKey, done) => store.list(prefix, afterKey, this.#liveness.guard(done)),
      delete: (key, done) => store.delete(key, this.#liveness.guard(done)),
      abortUploads: (prefix, done) => store.abortUploads(prefix, this.#liveness.guard(done)),
      close: () => store.close(),
    };
  }

  #guardedKerberos(): Kerberos {
    const { kerberos } = this.#ports;
    const guard = <Result>(promise: Promise<Result>): Promise<Result> =>
      new Promise((resolve, reject) => {
        promise.then(this.#liveness.guard(resolve), this.#liveness.guard(reject));
      });
    const guardContexts =
      <Args extends unknown[], Context extends KerberosContext>(
        create: (...args: Args) => Promise<Context>,
      ) =>
      async (...args: Args): Promise<Context> => {
        const context = await guard(create(...args));
        return {
          ...context,
          wrap: (message) => guard(context.wrap(message)),
          unwrap: (token) => guard(context.unwrap(token)),
        };
      };
    return {
      acceptor: (keytab) => guardContexts(kerberos.acceptor(keytab)),
      keytabInitiator: (keytab, renewal) => guardContexts(kerberos.keytabInitiator(keytab, renewal)),
      cacheInitiator: (cache) => guardContexts(kerberos.cacheInitiator(cache)),
    };
  }

  #guardedClock(): Clock {
    const { clock } = this.#ports;
    return {
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      schedule: (deadlineMs, callback) => {
        const timer = clock.schedule(deadlineMs, () => {
          this.#timers.delete(timer);
          if (this.#liveness.isAlive) callback();
        });
        this.#timers.add(timer);
        return timer;
      },
      cancel: (timer) => {
        this.#timers.delete(timer);
        clock.cancel(timer);
      },
      defer: (callback) => clock.defer(this.#liveness.guard(callback)),
    };
  }

  #guardedNetwork(): Network {
    const { network } = this.#ports;
    // Promise continuations can still run after the kill.
    const networkIfAlive = (): Network => {
      if (!this.#liveness.isAlive) throw new BrokerError('KILLED', 'the node was killed');
      return network;
    };
    return {
      zeroCopyAboveBytes: network.zeroCopyAboveBytes,
      socketBytes: (usesTls) => network.socketBytes?.(usesTls) ?? 0,
      listen: (options) =>
        networkIfAlive().listen({ ...options, handler: this.#guardedHandler(options.handler) }),
      connect: (options) =>
        networkIfAlive().connect({ ...options, handler: this.#guardedHandler(options.handler) }),
      send: (connection, parts) => network.send(connection, parts),
      setCredits: (connection, credits) => network.setCredits(connection, credits),
      setLimits: (connection, limits) => network.setLimits?.(connection, limits),
      setCongested: (budget, isCongested) => network.setCongested?.(budget, isCongested),
      setThreads: (count) => network.setThreads?.(count),
      threadBytes: (direction) => network.threadBytes?.(direction) ?? 0,
      prioritize: (connection) => network.prioritize?.(connection),
      recycle: (frame) => network.recycle(frame),
      unsentBytes: (connection) => network.unsentBytes(connection),
      resolveHost: (host, done) => network.resolveHost(host, this.#liveness.guard(done)),
      idleMs: (connection) => network.idleMs(connection),
      close: (connection, mode) => network.close(connection, mode),
      shutdown: (done) => network.shutdown(done),
    };
  }

  #guardedHandler(handler: NetworkHandler): NetworkHandler {
    return {
      onOpen: this.#liveness.guard((connection, peer) => handler.onOpen(connection, peer)),
      onFrames: this.#liveness.guard((frames) => handler.onFrames(frames)),
      onClose: this.#liveness.guard((connection, reason, detail) =>
        handler.onClose(connection, reason, detail),
      ),
      onDrain: this.#liveness.guard((connection) => handler.onDrain(connection)),
      onAcceptFailed: this.#liveness.guard((detail) => handler.onAcceptFailed?.(detail)),
      // Without this hook the network starts handshakes itself, so it must not be added to a handler.
      ...(handler.onHandshake !== undefined && {
        onHandshake: this.#liveness.guard((handshake: Handshake) => handler.onHandshake?.(handshake)),
      }),
      onHandshakeClosed: this.#liveness.guard((handshake) => handler.onHandshakeClosed?.(handshake)),
    };
  }

  #guardedCompute(): Compute {
    const { compute } = this.#ports;
    return {
      crc32c: (buffer, start, end, seed) => compute.crc32c(buffer, start, end, seed),
      walkRecords: (buffer, start, end, expectedCount, firstOffsetDelta) =>
        compute.walkRecords(buffer, start, end, expectedCount, firstOffsetDelta),
      validateBatch: (buffer, start, end, maxOutputBytes, done) =>
        compute.validateBatch === undefined
          ? done(null)
          : compute.validateBatch(buffer, start, end, maxOutputBytes, this.#liveness.guard(done)),
      verifyChecksums: (buffer, start, end, done) =>
        compute.verifyChecksums === undefined
          ? done(start)
          : compute.verifyChecksums(buffer, start, end, this.#liveness.guard(done)),
      decompress: (codec, buffer, start, end, maxOutputBytes, done) =>
        compute.decompress(codec, buffer, start, end, maxOutputBytes, this.#liveness.guard(done)),
      compress: (codec, input, level, done) =>
        compute.compress(codec, input, level, this.#liveness.guard(done)),
      compactBatches: (job, done) =>
        compute.compactBatches === undefined
          ? done(DECLINED_JOB)
          : compute.compactBatches(job, this.#liveness.guard(done)),
      setThreads: (count) => compute.setThreads?.(count),
    };
  }

  #guardedSecrets(): Secrets {
    const { secrets } = this.#ports;
    return {
      hash: (hash, data) => secrets.hash(hash, data),
      hmac: (hash, key, data) => secrets.hmac(hash, key, data),
      saltPassword: (hash, password, salting, done) =>
        secrets.saltPassword(hash, password, salting, this.#liveness.guard(done)),
      areEqual: (a, b) => secrets.areEqual(a, b),
      random: (lengthBytes) => secrets.random(lengthBytes),
    };
  }

  #guardedResources(): Resources {
    const { resources } = this.#ports;
    return {
      read: (request, done) => resources.read(request, this.#liveness.guard(done)),
      fileProblem: (url) => resources.fileProblem(url),
    };
  }

  #guardedHttp(): HttpServer {
    const { http } = this.#ports;
    return {
      listen: (options, done) =>
        http.listen(options, (error, listener) => {
          // Listening failed.
          if (listener === null) return this.#liveness.guard(done)(error, null);
          // The node was killed while the listener was binding, so `kill` could not close it.
          if (!this.#liveness.isAlive) return listener.close(() => undefined);
          this.#httpListeners.add(listener);
          const close = (closed: () => void): void => {
            this.#httpListeners.delete(listener);
            listener.close(this.#liveness.guard(closed));
          };
          return done(null, { host: listener.host, port: listener.port, close });
        }),
    };
  }
}
