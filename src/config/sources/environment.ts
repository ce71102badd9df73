/** Reads settings from environment variables, using the naming scheme of Kafka's container images. */
import { BITNAMI_VARIABLE } from './container/bitnami-variables.ts';
import { isImage } from './container/image.ts';
import { SECRET_VARIABLES } from './container/secrets.ts';
import { addSetting, type Setting, type Settings } from '../settings.ts';

const PREFIX = 'KAFKA_';

/** The prefix used by Bitnami's images. */
const BITNAMI_PREFIX = 'KAFKA_CFG_';

/** `KAFKA_` variables that configure Kafka's scripts, JVM or images rather than the broker. */
export const IGNORED_VARIABLES: ReadonlySet<string> = new Set([
  'KAFKA_BASE_DIR',
  'KAFKA_CERTS_DIR',
  'KAFKA_CLASSPATH',
  'KAFKA_CONF_DIR',
  'KAFKA_CONF_FILE',
  'KAFKA_DAEMON_GROUP',
  'KAFKA_DAEMON_USER',
  'KAFKA_DEBUG',
  'KAFKA_ENABLE_KRAFT',
  'KAFKA_GC_LOG_OPTS',
  'KAFKA_HEAP_OPT',
  'KAFKA_HEAP_OPTS',
  'KAFKA_HOME',
  'KAFKA_INITSCRIPTS_DIR',
  'KAFKA_JMX_HOSTNAME',
  'KAFKA_JMX_OPTS',
  'KAFKA_JMX_PORT',
  'KAFKA_JVM_PERFORMANCE_OPTS',
  'KAFKA_MODE',
  'KAFKA_MOUNTED_CONF_DIR',
  'KAFKA_OPTS',
  'KAFKA_SKIP_KRAFT_STORAGE_INIT',
  'KAFKA_TOOLS_LOG4J_LOGLEVEL',
  'KAFKA_TOOLS_OPTS',
  'KAFKA_USER',
  'KAFKA_VERSION',
  'KAFKA_VOLUME_DIR',
]);

/** Prefixes of ignored variables: Log4j's, and those that Kubernetes sets for a service named `kafka`. */
export const IGNORED_VARIABLE_PREFIXES: readonly string[] = ['KAFKA_LOG4J', 'KAFKA_PORT', 'KAFKA_SERVICE_'];

/** Matches the variables that Kubernetes sets for a service whose name starts with `kafka-`. */
const SERVICE_VARIABLE = /_SERVICE_(HOST|PORT)(_\w+)?$|_PORT_\d+_(TCP|UDP|SCTP)(_\w+)?$/;
const SERVICE_ADDRESS = /^(tcp|udp|sctp):\/\//;

/**
 * The setting that the first non-empty variable in `CLUSTER_ID_VARIABLES` provides. As in Kafka's images,
 * that id is used only for formatting; an already formatted directory keeps its own.
 */
const CLUSTER_ID_CONFIG = 'odradek.cluster.id';
const CLUSTER_ID_VARIABLES = ['KAFKA_CLUSTER_ID', 'KAFKA_KRAFT_CLUSTER_ID', 'CLUSTER_ID'];

/**
 * Converts environment variables to settings, for example `KAFKA_LOG_DIRS` to `log.dirs`. The name is
 * stripped of its prefix and lowercased; `_` becomes a dot, `__` an underscore and `___` a hyphen.
 *
 * `KAFKA_CFG_LOG_DIRS` is also accepted. If both are set, `KAFKA_LOG_DIRS` wins, as in Bitnami's images.
 * Unprefixed variables that Kafka's scripts read, such as `LOG_DIR`, `JMX_PORT` or `JAVA_HOME`, are ignored.
 */
export function environmentSettings(variables: Readonly<Record<string, string | undefined>>): Settings {
  const settings = new Map<string, Setting>();
  const prefixed = Object.entries(variables).filter(([variable]) => variable.startsWith(PREFIX));
  const isBitnami = (variable: string) => variable.startsWith(BITNAMI_PREFIX);
  for (const [variable, text] of [
    ...prefixed.filter(([name]) => isBitnami(name)),
    ...prefixed.filter(([name]) => !isBitnami(name)),
  ]) {
    if (text === undefined || isIgnored(variable, text)) continue;
    if (isImage(variables) && BITNAMI_VARIABLE.test(variable)) continue;
    const name = isBitnami(variable)
      ? // Bitnami's names use only single underscores, so restore the one in `sasl_ssl` and `sasl_plaintext`.
        settingName(variable.slice(BITNAMI_PREFIX.length)).replace(/sasl\.(ssl|plaintext)/g, 'sasl_$1')
      : settingName(variable.slice(PREFIX.length));
    if (name !== '') addSetting(settings, name, { text, origin: variable, isFromEnvironment: true });
  }
  const clusterIdVariable = CLUSTER_ID_VARIABLES.find((variable) => variables[variable]);
  if (clusterIdVariable !== undefined && !settings.has(CLUSTER_ID_CONFIG))
    settings.set(CLUSTER_ID_CONFIG, {
      text: variables[clusterIdVariable] ?? '',
      origin: clusterIdVariable,
      isFromEnvironment: true,
    });
  return settings;
}

/** Whether a cluster id applies only when formatting new directories, so existing ones need not match it. */
export function isFormatOnly({ origin }: Setting): boolean {
  return CLUSTER_ID_VARIABLES.includes(origin);
}

/** Returns the environment variable for a setting, with the same prefix as the variable `sibling`. */
export function variableNameFor(name: string, sibling: string): string {
  const words = name.replaceAll('_', '__').replaceAll('-', '___').replaceAll('.', '_');
  return (sibling.startsWith(BITNAMI_PREFIX) ? BITNAMI_PREFIX : PREFIX) + words.toUpperCase();
}

function isIgnored(variable: string, text: string): boolean {
  return (
    IGNORED_VARIABLES.has(variable) ||
    CLUSTER_ID_VARIABLES.includes(variable) ||
    SECRET_VARIABLES.has(variable) ||
    IGNORED_VARIABLE_PREFIXES.some((prefix) => variable.startsWith(prefix)) ||
    SERVICE_VARIABLE.test(variable) ||
    (variable.endsWith('_PORT') && SERVICE_ADDRESS.test(text))
  );
}

function settingName(words: string): string {
  return words.toLowerCase().replace(/_{1,3}/g, (run) => ['.', '_', '-'][run.length - 1] ?? '');
}
