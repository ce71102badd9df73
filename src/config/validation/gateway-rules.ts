/** Constraints on the settings of the console and the schema registry. */
import type { ConfigReader, ReportProblem } from '../config-reader.ts';
import type { Endpoint } from '../endpoints.ts';

export function checkGateway(
  config: ConfigReader,
  brokerListeners: readonly Endpoint[],
  report: ReportProblem,
): void {
  const enabled = (['odradek.console.enable', 'odradek.schema.registry.enable'] as const).filter((name) =>
    config.get(name),
  );
  if (enabled.length === 0) return;
  if (!config.get('process.roles').includes('broker')) {
    for (const name of enabled) report(name, 'allowed only on a node with the broker role');
    return;
  }
  const names = brokerListeners.map(({ listenerName }) => listenerName);
  const listenerName = config.get('odradek.gateway.listener.name');
  if (listenerName !== null && !names.includes(listenerName.toUpperCase()))
    report('odradek.gateway.listener.name', `allowed: one of the broker listeners, ${names.join(', ')}`);
}
