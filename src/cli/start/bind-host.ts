/** Implements `odradek start --host`. */
import { formatEndpoint, isWildcard, parseEndpoint } from '../../config/endpoints.ts';
import { overlay, type Settings, settingsFrom } from '../../config/settings.ts';
import { brokerConfigs } from '../../config/tables/broker.ts';
import { UsageError } from '../command-options.ts';

const ORIGIN = '--host';

/**
 * Binds the broker listeners to `host`. The HTTP servers have settings of their own.
 * @throws UsageError
 */
export function withHost(settings: Settings, host: string | undefined): Settings {
  if (host === undefined) return settings;
  if (!/^([\w.-]+|[\da-f]*:[\da-f]*:[\da-f:.]*)$/i.test(host))
    throw new UsageError(`invalid --host "${host}": expected a host name or IP address without a port`);
  const controllerNames = splitList(settings.get('controller.listener.names')?.text.toUpperCase() ?? '');
  const previousHosts = new Set<string>();
  const listeners = splitList(
    settings.get('listeners')?.text ?? brokerConfigs.listeners.defaultText ?? '',
  ).map((text) => {
    const endpoint = parseEndpoint(text);
    if (endpoint === null || controllerNames.includes(endpoint.listenerName)) return text;
    previousHosts.add(endpoint.host);
    // A wildcard address cannot be advertised. An empty host binds to it and advertises the host name.
    return formatEndpoint({ ...endpoint, host: isWildcard(host) ? '' : host });
  });
  // One of them may be an internal listener that must stay private.
  if (previousHosts.size > 1)
    throw new UsageError(
      '--host cannot be used with listeners on different addresses; change listeners instead',
    );
  return overlay(settings, settingsFrom({ listeners: listeners.join() }, ORIGIN));
}

function splitList(text: string): string[] {
  return text.split(',').map((item) => item.trim());
}
