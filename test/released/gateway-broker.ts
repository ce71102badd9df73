/** A broker from a checkout, with the console and the schema registry. */
import type { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { freePort } from '../harness/temporary.ts';
import { retryUntilPasses } from '../harness/wait.ts';
import { prepareBroker } from './write-directories.ts';

export interface GatewayBroker {
  readonly broker: BrokerProcess;
  readonly consoleUrl: string;
  readonly registryUrl: string;
  /** Resolves once all three are listening. */
  readonly start: () => Promise<void>;
}

export async function prepareGatewayBroker(
  checkout: string,
  root: string,
  settings: Readonly<Record<string, string>>,
): Promise<GatewayBroker> {
  const [consolePort, registryPort] = [await freePort(), await freePort()];
  const broker = await prepareBroker(checkout, root, {
    'odradek.console.enable': 'true',
    'odradek.console.port': String(consolePort),
    'odradek.schema.registry.enable': 'true',
    'odradek.schema.registry.port': String(registryPort),
    ...settings,
  });
  const [consoleUrl, registryUrl] = [`http://127.0.0.1:${consolePort}`, `http://127.0.0.1:${registryPort}`];
  const start = async (): Promise<void> => {
    await broker.start();
    for (const url of [consoleUrl, `${registryUrl}/subjects`])
      await retryUntilPasses(async () => (await fetch(url)).text());
  };
  return { broker, consoleUrl, registryUrl, start };
}
