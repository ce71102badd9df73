import type net from 'node:net';
import { BrokerError } from '../../../base/broker-error.ts';

/** The subset of libuv's listening socket handle that is used here. */
interface ServerHandle {
  getsockname(out: object): number;
  close(): void;
}

/**
 * Node's internal bind function. It is undocumented but stable across all supported versions, and is the only
 * way to learn synchronously whether binding succeeded.
 */
type CreateServerHandle = (address: string, port: number, addressType: 4 | 6) => ServerHandle | number;

/**
 * Binds `server` and starts listening synchronously. An empty host means all interfaces.
 * @param backlog length of the kernel's accept queue; defaults to 511
 * @returns the bound port
 * @throws BrokerError `LISTEN_FAILED`
 */
export function listenSync(server: net.Server, host: string, port: number, backlog?: number): number {
  const listenError = (code: string): BrokerError =>
    new BrokerError(
      'LISTEN_FAILED',
      `cannot listen on ${host || 'all addresses'}, port ${port}: ${describeError(code)}`,
    );
  const module = process.getBuiltinModule('node:net');
  const { getSystemErrorName } = process.getBuiltinModule('node:util');
  const create = Reflect.get(module, '_createServerHandle') as CreateServerHandle;
  const bind = (address: string): ServerHandle | number =>
    create(address, port, module.isIPv6(address) ? 6 : 4);
  const address = resolveSync(host);
  if (address === null) throw listenError('ENOTFOUND');
  let handle = bind(address);
  // `::` also accepts IPv4 connections, but is unavailable on hosts without IPv6.
  if (typeof handle === 'number' && host === '') handle = bind('0.0.0.0');
  if (typeof handle === 'number') throw listenError(getSystemErrorName(handle));
  // libuv defers an EADDRINUSE from bind until the next call on the handle.
  const bound: { port?: number } = {};
  const status = handle.getsockname(bound);
  if (status !== 0) {
    handle.close();
    throw listenError(getSystemErrorName(status));
  }
  // Node emits listen errors asynchronously, so assume the likeliest cause if none has arrived.
  let code = 'EADDRINUSE';
  server.once('error', (error: NodeJS.ErrnoException) => (code = error.code ?? code));
  server.listen(handle, backlog);
  if (!server.listening) throw listenError(code);
  return bound.port as number;
}

/**
 * Resolves a host name synchronously with the system resolver, or returns null. This may spawn a process, so
 * use it only for the few names in the config.
 */
function resolveSync(host: string): string | null {
  if (host === '') return '::';
  const { isIP } = process.getBuiltinModule('node:net');
  if (isIP(host) !== 0) return host;
  if (host === 'localhost') return '127.0.0.1';
  const script = 'require("node:dns").lookup(process.argv[1], (e, a) => e || process.stdout.write(a))';
  const { spawnSync } = process.getBuiltinModule('node:child_process');
  const { stdout } = spawnSync(process.execPath, ['-e', script, host], { encoding: 'utf8', timeout: 20_000 });
  return isIP(stdout) === 0 ? null : stdout;
}

function describeError(code: string): string {
  if (code === 'EADDRINUSE')
    return `${code}, the address is already in use; choose another port or stop the process that is using it`;
  if (code === 'EADDRNOTAVAIL') return `${code}, the address is not assigned to this host`;
  if (code === 'EACCES') return `${code}, ports below 1024 require privileges`;
  if (code === 'ENOTFOUND') return `${code}, the host name cannot be resolved`;
  return code;
}
