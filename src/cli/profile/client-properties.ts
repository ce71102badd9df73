/** Kafka client properties, as stored in profiles and `--command-config` files. */
import { BrokerError } from '../../base/broker-error.ts';
import { decodeText } from '../../base/text.ts';
import { nodeSecurityPorts } from '../../io/node/security-ports.ts';
import { lineSink } from '../../io/process/output.ts';
import type { PeerSecurity } from '../../security/peer-security.ts';
import { looksLikeSetting } from '../../config/redaction.ts';
import { parseProperties } from '../../config/sources/properties.ts';
import { readSmallFile } from '../../io/process/process.ts';
import { providerSources } from '../../io/process/provider-sources.ts';
import type { TlsReport } from '../../io/tls.ts';
import { clientSecurity } from '../../security/client-security.ts';
import { UsageError } from '../command-options.ts';

/** If a key is repeated, the last value wins. */
export type ClientProperties = ReadonlyMap<string, string>;

export const BOOTSTRAP_SERVERS = 'bootstrap.servers';

const SENSITIVE_KEY_PATTERN = /^pass$|password|passphrase|secret|jaas|\.key(\.pem)?$|token|user\.info$/i;

/** The properties without a dot, and those that may be empty. Base64 has no dots. */
const PLAIN_NAME = /^(acks|brokers|debug|partitioner|pass|retries|user|[a-z]+(\.[a-z]+)+)$/;

/** Lines with a property that only librdkafka defines. Its files have no escape sequences. */
const LITERAL_LINE =
  /^[ \t]*(sasl\.(username|password|kerberos\.keytab)|ssl\.(ca|certificate|key)\.location)[ \t]*=.*/gm;

/** A backslash before one of these was meant for a regular expression, such as a mirror's topic pattern. */
const PATTERN_ESCAPES = /[a-z\d.*+?|()[\]{}-]/i;

/** A pipe, as in `--command-config <(decrypt)`, can be read only once. */
const pipeContents = new Map<string, Buffer>();

/** @throws BrokerError with the line number if the file is malformed */
export function parseClientProperties(content: Buffer, path: string): ClientProperties {
  const entries = parseProperties(decodeText(content, path), path, PATTERN_ESCAPES);
  return new Map(entries.map(({ key, value }) => [key, value.trimEnd()]));
}

/**
 * Reads the properties file given by a command-line option.
 * @throws BrokerError
 */
export function readClientProperties(option: string, path: string): ClientProperties {
  let content: Buffer;
  try {
    content = pipeContents.get(path) ?? readSmallFile(path);
    if (providerSources().kindOf(path) !== 'file') pipeContents.set(path, content);
  } catch (cause) {
    throw new BrokerError('FILE_UNREADABLE', `Cannot read ${path} (${option})`, { cause });
  }
  const text = decodeText(content, path).replace(LITERAL_LINE, (line) => line.replaceAll('\\', '\\\\'));
  return parseClientProperties(Buffer.from(text), path);
}

/**
 * Builds the TLS and SASL settings.
 * @throws UsageError prefixed with `origin` if they are invalid
 */
export function createSecurity(properties: ClientProperties, origin: string): PeerSecurity {
  const report: TlsReport = (_level, message, details) =>
    lineSink('stderr')(`odradek: ${message} (${Object.values(details).join(', ')})`);
  try {
    return clientSecurity(nodeSecurityPorts, properties, report, providerSources());
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    throw new UsageError(`${origin}: ${error.message}`);
  }
}

/** Masks the value if the property is sensitive, and the credentials in a URL. */
export function redactValue(name: string, value: string): string {
  return SENSITIVE_KEY_PATTERN.test(name) ? '(hidden)' : value.replaceAll(/(?<=:\/\/)[^/]*@/g, '(hidden)@');
}

/** A line of a pasted key parses as a property too, so such a name is masked as well. */
export function redactProperty(name: string, value: string): readonly [string, string] {
  const isProperty = looksLikeSetting(name, value) || PLAIN_NAME.test(name);
  return isProperty ? [name, redactValue(name, value)] : ['(not a property)', '(hidden)'];
}
