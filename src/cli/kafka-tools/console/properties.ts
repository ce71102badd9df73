/** Reads the properties of the console producer and consumer. */
import { resolveProperties } from '../../../config/sources/providers.ts';
import { lineSink } from '../../../io/process/output.ts';
import { providerSources } from '../../../io/process/provider-sources.ts';
import { type ConnectionFlags, UsageError } from '../../command-options.ts';
import { readClientProperties } from '../../profile/client-properties.ts';
import { isConnectionProperty } from '../../profile/property-names.ts';
import { toolConnection, type ToolFlags } from '../tool.ts';

export type Properties = ReadonlyMap<string, string>;

/** Client properties that do not affect which records are written or printed. */
const TUNING_PROPERTY =
  /\.(ms|bytes|size|memory|(de)?serializer)$|^(client\.(id|dns\.lookup)|retries|enable\.idempotence|max\..*)$/;

/** Parses `name=value` arguments. Values are not trimmed, because a separator may be whitespace. */
export function parseProperties(...lists: (readonly string[] | undefined)[]): Properties {
  return new Map(
    lists
      .flatMap((list) => list ?? [])
      .map((pair) => {
        const [name = '', ...value] = pair.split('=');
        return [name, value.join('=')];
      }),
  );
}

export function isEnabled(properties: Properties, name: string, byDefault = false): boolean {
  return (properties.get(name)?.trim().toLowerCase() ?? String(byDefault)) === 'true';
}

/**
 * Merges the client properties of the file and the command line. A file may be shared with other clients, so
 * an unsupported property in it causes only a warning.
 * @param supported the properties that the caller applies
 * @throws BrokerError
 */
export function resolveClient(
  flags: ToolFlags,
  inline: Properties,
  supported: readonly string[],
): { readonly connection: ConnectionFlags; readonly properties: Properties } {
  const path = flags.commandConfig;
  const file = path === undefined ? [] : readClientProperties('--command-config', path);
  const properties = resolveProperties(new Map([...file, ...inline]), providerSources());
  for (const name of properties.keys()) {
    if (supported.includes(name) || isConnectionProperty(name) || TUNING_PROPERTY.test(name)) continue;
    if (inline.has(name)) throw new UsageError(`the client property ${name} is not supported`);
    lineSink('stderr')(`odradek: ignoring the unsupported property ${name} in ${path}`);
  }
  const property = [...inline].filter(([name]) => isConnectionProperty(name)).map((pair) => pair.join('='));
  return {
    connection: { ...toolConnection(flags), property, clientId: properties.get('client.id') },
    properties,
  };
}
