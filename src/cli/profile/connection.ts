import { type PeerSecurity, UNSECURED } from '../../security/peer-security.ts';
import { resolveProperties } from '../../config/providers.ts';
import { environment } from '../../io/node/process.ts';
import { providerSources } from '../../io/node/provider-sources.ts';
import {
  type ConnectionFlags,
  DEFAULT_ADDRESS,
  parseAddresses,
  parseControllers,
  UsageError,
} from '../command-options.ts';
import {
  BOOTSTRAP_SERVERS,
  type ClientProperties,
  readClientProperties,
  securityOf,
} from './client-properties.ts';
import { Profiles } from './profiles.ts';

const VARIABLE = 'ODRADEK_BOOTSTRAP_SERVERS';

export interface Connection {
  /** At least one `host:port` address. */
  readonly bootstrap: readonly string[];
  /** Source of the addresses, for error messages. Empty for command-line options and the default address. */
  readonly origin: string;
  /** Whether the addresses refer to controllers rather than brokers. */
  readonly ofControllers?: boolean;
  readonly security: PeerSecurity;
}

/**
 * Resolves the bootstrap addresses from the command line, the environment or the current profile, in that
 * order. The current profile's credentials are used only with its own addresses, so they are never sent to
 * another cluster.
 * @throws UsageError if the options or properties are invalid
 * @throws BrokerError if a file cannot be read
 */
export function connectionOf(flags: ConnectionFlags): Connection {
  const { bootstrapServer = [], commandConfig, profile } = flags;
  if (commandConfig !== undefined && profile !== undefined)
    throw new UsageError('--profile and --command-config are mutually exclusive; specify only one');
  const named = namedProperties(flags);
  const security = named === null ? UNSECURED : securityOf(named.properties, named.origin);
  const fromFlag = parseAddresses('--bootstrap-server', bootstrapServer);
  const controllers = parseControllers(flags.bootstrapController ?? []);
  if (controllers.length > 0) {
    if (fromFlag.length === 0) return { bootstrap: controllers, origin: '', ofControllers: true, security };
    throw new UsageError(
      '--bootstrap-server and --bootstrap-controller are mutually exclusive; specify only one',
    );
  }
  if (fromFlag.length > 0) return { bootstrap: fromFlag, origin: '', security };
  const fromNamed = named === null ? null : addressesOf(named);
  if (fromNamed !== null) return { ...fromNamed, security };
  const fromVariable = parseAddresses(VARIABLE, [environment()[VARIABLE] ?? '']);
  if (fromVariable.length > 0) return { bootstrap: fromVariable, origin: VARIABLE, security };
  const used = named === null ? usedProfile() : null;
  if (used !== null) {
    const found = addressesOf(used);
    if (found !== null) return { ...found, security: securityOf(used.properties, used.origin) };
  }
  return { bootstrap: [DEFAULT_ADDRESS], origin: '', security };
}

interface NamedProperties {
  readonly properties: ClientProperties;
  /** `profile NAME` or a file path. */
  readonly origin: string;
}

function namedProperties({ commandConfig, profile }: ConnectionFlags): NamedProperties | null {
  if (commandConfig !== undefined)
    return { properties: readClientProperties('--command-config', commandConfig), origin: commandConfig };
  return profile === undefined ? null : readProfile(new Profiles(), profile);
}

function usedProfile(): NamedProperties | null {
  const profiles = new Profiles();
  const name = profiles.current();
  return name === null ? null : readProfile(profiles, name);
}

function readProfile(profiles: Profiles, name: string): NamedProperties {
  return { properties: profiles.read(name), origin: `profile ${name}` };
}

function addressesOf({ properties, origin }: NamedProperties): Omit<Connection, 'security'> | null {
  const text = resolveProperties(properties, providerSources()).get(BOOTSTRAP_SERVERS) ?? '';
  const bootstrap = parseAddresses(`${BOOTSTRAP_SERVERS} of ${origin}`, [text]);
  return bootstrap.length === 0 ? null : { bootstrap, origin };
}
