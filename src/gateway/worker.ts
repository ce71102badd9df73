/** Entry point of the gateway's worker thread. */
import { BrokerError } from '../base/broker-error.ts';
import { LineLogger, type LogFields } from '../base/logger.ts';
import { describeError, isOperationalError } from '../base/printable.ts';
import { createWorkerPorts } from '../io/node/ports.ts';
import { connectToHost } from '../io/process/worker-thread.ts';
import type { GatewayConfig } from './config.ts';
import { startGateway } from './gateway.ts';
import type { WorkerMessage } from './host/messages.ts';

async function main(): Promise<void> {
  const host = connectToHost<GatewayConfig, WorkerMessage>();
  const logger = new LineLogger({}, (level, message, inherited, fields) =>
    host.send({ type: 'log', level, message, fields: cloneable({ ...inherited, ...fields }) }),
  );
  try {
    const gateway = await startGateway(host.data, createWorkerPorts(), logger);
    host.send({ type: 'ready', urls: gateway.urls });
    await host.nextMessage();
    await gateway.close();
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    host.send({ type: 'failed', code: error.code, message: error.message });
  }
  host.exit();
}

/** Copying an error to another thread drops its `code`, without which the logger reports it as a bug. */
function cloneable(fields: LogFields): LogFields {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      value instanceof Error && isOperationalError(value) ? describeError(value) : value,
    ]),
  );
}

void main();
