import { ErrorCode } from '../base/errors.ts';
import { Admin } from '../client/admin.ts';
import { ClientError } from '../client/client-error.ts';
import type { ClientPorts } from '../client/cluster.ts';
import type { PeerSecurity } from '../security/peer-security.ts';
import { createPorts, type Ports } from '../io/node/ports.ts';
import { exit, lineSink } from '../io/node/process.ts';
import { ask, canAsk } from '../io/node/terminal.ts';
import { type ConfirmationFlags, type ConnectionFlags, timeoutMsOf, UsageError } from './command-options.ts';
import { EXIT_FAILURE } from './exit-codes.ts';
import { failureLines } from './failure.ts';
import { connectionOf } from './profile/connection.ts';

/** What a command towards a cluster works with. */
export interface Session {
  readonly ports: ClientPorts & Pick<Ports, 'secrets'>;
  readonly bootstrap: readonly string[];
  /** For every client that the command makes. */
  readonly security: PeerSecurity;
  /** True when these are controllers, which know no topics. */
  readonly ofControllers: boolean;
  readonly timeoutMs: number;
  /** Whoever reads is a program. */
  readonly json: boolean;
  readonly admin: Admin;
  /** Writes one line to standard output. */
  out(line: string): void;
  /** Writes one line to standard error: what is not the answer itself. */
  note(line: string): void;
  /** Says what failed while the rest goes on; the process then exits with `EXIT_FAILURE`. */
  fail(error: Error): void;
}

/**
 * Runs a command: makes its ports, sees that a broker can be reached, and ends the process when the work is
 * done. A broker that cannot be reached at the beginning fails at once: nothing is gained by trying for the
 * whole of `--timeout`.
 * @throws what the work throws.
 */
export async function inSession(
  flags: ConnectionFlags & { readonly dryRun?: boolean },
  work: (session: Session) => Promise<void>,
): Promise<void> {
  const { bootstrap, origin, ofControllers = false, security } = connectionOf(flags);
  const timeoutMs = timeoutMsOf(flags);
  const ports = createPorts();
  const err = lineSink('stderr');
  const timeouts = { timeoutMs, requestTimeoutMs: timeoutMs };
  const admin = new Admin(ports, {
    bootstrap,
    security,
    ofControllers,
    ...timeouts,
    dryRun: flags.dryRun ?? false,
    clientId: CLIENT_ID,
  });
  let failed = false;
  try {
    await admin.probe().catch((error: unknown) => {
      throw explained(error, origin);
    });
    await work({
      ports,
      bootstrap,
      security,
      ofControllers,
      timeoutMs,
      admin,
      json: flags.json ?? false,
      out: lineSink('stdout'),
      note: err,
      fail(error) {
        failed = true;
        for (const line of failureLines(error)) err(line);
      },
    });
  } finally {
    admin.close();
    await closePorts(ports);
  }
  exit(failed ? EXIT_FAILURE : 0);
}

/**
 * The failure of the first request with what the command line does not say: where the address is from, and
 * that it is of another kind of node.
 */
function explained(error: unknown, origin: string): unknown {
  if (!(error instanceof ClientError)) return error;
  const { reason, errorCode, message } = error;
  if (reason === 'CONNECT_FAILED' && origin !== '')
    return new ClientError(reason, `${message} (the address is from ${origin})`);
  if (reason === 'VERSION_UNSUPPORTED')
    return new ClientError(
      reason,
      `${message} (if it is a controller: odradek cluster --bootstrap-controller)`,
    );
  if (errorCode !== ErrorCode.MISMATCHED_ENDPOINT_TYPE) return error;
  return new ClientError(reason, `${message} (for brokers there is --bootstrap-server)`, { errorCode });
}

/** What the commands' clients call themselves. */
export const CLIENT_ID = 'odradek-cli';

/**
 * Asks whether to do what cannot be undone, unless `--yes` was given.
 * @param what it is, as a sentence without its end: `Delete topic a and all its records`.
 * @returns false when the person said no.
 * @throws UsageError where nobody can be asked.
 */
export async function confirmed(flags: ConfirmationFlags, what: string): Promise<boolean> {
  if (flags.yes === true) return true;
  if (!canAsk()) throw new UsageError(`${what}? Nobody can be asked here: give --yes to do it`);
  const answer = await ask(`${what}? [y/N] `);
  if (/^y(es)?$/i.test(answer?.trim() ?? '')) return true;
  lineSink('stderr')('Nothing was done.');
  return false;
}

async function closePorts(ports: Ports): Promise<void> {
  await new Promise<void>((done) => ports.network.shutdown(done));
  await new Promise<void>((done) => ports.disk.close(done));
}
