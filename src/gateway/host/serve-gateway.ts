/** The main function of the gateway's process. */
import { BrokerError } from '../../base/broker-error.ts';
import { createWorkerPorts } from '../../io/node/ports.ts';
import { ParentChannel, saveCompileCache } from '../../io/process/parent-channel.ts';
import { tuneV8 } from '../../io/process/v8-flags.ts';
import type { GatewayConfig } from '../config.ts';
import { startGateway } from '../gateway.ts';
import { forwardingLogger } from './log-forwarding.ts';
import type { GatewayMessage, HostMessage } from './messages.ts';

export async function serveGateway(): Promise<void> {
  const config = Promise.withResolvers<GatewayConfig>();
  const closing = Promise.withResolvers<void>();
  const host = new ParentChannel<HostMessage, GatewayMessage>((message) =>
    message.type === 'start' ? config.resolve(message.config) : closing.resolve(),
  );
  const logger = forwardingLogger((message) => host.send(message));
  try {
    const gateway = await startGateway(await config.promise, createWorkerPorts(), logger);
    host.send({ type: 'ready', urls: gateway.urls });
    saveCompileCache(tuneV8);
    await closing.promise;
    await gateway.close();
    host.send({ type: 'closed' });
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    host.send({ type: 'failed', code: error.code, message: error.message });
  }
}
