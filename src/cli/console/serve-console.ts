/** Implements `odradek console`. */
import { createLogger } from '../../base/logger.ts';
import { GatewayProcess } from '../../gateway/host/gateway-process.ts';
import { NodeClock } from '../../io/node/clock.ts';
import { ProcessKeepAlive } from '../../io/process/keep-alive.ts';
import { lineSink, writeLogLine } from '../../io/process/output.ts';
import { exit, isTerminal, setProcessTitle, supportsColor } from '../../io/process/process.ts';
import { ShutdownSignal } from '../shutdown-signal.ts';
import { gatewayHints } from '../start/gateway-hints.ts';
import type { ConsoleFlags } from './flags.ts';
import { consoleGatewayConfig } from './gateway-config.ts';

/** Serves until the process is signaled. The cluster need not be reachable yet. */
export async function serveConsole(flags: ConsoleFlags): Promise<void> {
  setProcessTitle('odradek');
  const config = consoleGatewayConfig(flags);
  const out = lineSink('stdout');
  const clock = new NodeClock({});
  const isHumanReadable = flags.json !== true && isTerminal('stdout');
  const logger = createLogger({
    sink: writeLogLine,
    wallMs: () => clock.wallMs(),
    format: isHumanReadable ? 'human' : 'json',
    color: supportsColor('stdout'),
  });
  const { abortSignal } = new ShutdownSignal();
  const signaled = new Promise((resolve) => abortSignal.addEventListener('abort', resolve));
  const gateway = await GatewayProcess.start(config, clock, logger);
  if (isHumanReadable)
    [...gatewayHints(gateway.urls), '  Press Ctrl-C to stop.'].forEach((line) => out(line));
  await new ProcessKeepAlive().holdWhile(() => signaled);
  await gateway.close();
  exit(0);
}
