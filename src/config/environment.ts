/** Settings in environment variables, named as in Kafka's container images. */
import { SECRET_VARIABLES } from './image-secrets.ts';
import { addSetting, type Setting, type Settings } from './settings.ts';

const PREFIX = 'KAFKA_';

/** What Bitnami's images put before the name. */
const BITNAMI_PREFIX = 'KAFKA_CFG_';

/** Variables with the prefix that are for Kafka's scripts, its JVM or its images, and no settings. */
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

/** Beginnings of such variables: Log4j's, and those that Kubernetes sets for a service named `kafka`. */
export const IGNORED_VARIABLE_PREFIXES: readonly string[] = ['KAFKA_LOG4J', 'KAFKA_PORT', 'KAFKA_SERVICE_'];

/** What Kubernetes sets for a service whose name begins with `kafka-`. */
const SERVICE_VARIABLE = /_SERVICE_(HOST|PORT)(_\w+)?$|_PORT_\d+_(TCP|UDP|SCTP)(_\w+)?$/;
const SERVICE_ADDRESS = /^(tcp|udp|sctp):\/\//;

/**
 * The cluster id that a format writes, in the variables of container images, the first that is not empty. As
 * there, a directory that is formatted keeps its own.
 */
const CLUSTER_ID = 'odradek.cluster.id';
const CLUSTER_ID_VARIABLES = ['KAFKA_CLUSTER_ID', 'KAFKA_KRAFT_CLUSTER_ID', 'CLUSTER_ID'];

/**
 * The settings among the environment's variables: `KAFKA_LOG_DIRS` is `log.dirs`. Without the prefix and in
 * small letters, one underscore is a dot, two are an underscore, three a hyphen. `KAFKA_CFG_LOG_DIRS` is the
 * same; where both are set `KAFKA_LOG_DIRS` counts, as in Bitnami's images. Variables such as `LOG_DIR`,
 * `JMX_PORT` or `JAVA_HOME`, which Kafka's scripts read, have no such prefix and no effect.
 */
export function environmentSettings(variables: Readonly<Record<string, string | undefined>>): Settings {
  const settings = new Map<string, Setting>();
  const given = Object.entries(variables).filter(([variable]) => variable.startsWith(PREFIX));
  const isBitnami = (variable: string) => variable.startsWith(BITNAMI_PREFIX);
  for (const [variable, text] of [
    ...given.filter(([name]) => isBitnami(name)),
    ...given.filter(([name]) => !isBitnami(name)),
  ]) {
    if (text === undefined || isIgnored(variable, text)) continue;
    const name = isBitnami(variable)
      ? // Bitnami's names have single underscores only.
        settingName(variable.slice(BITNAMI_PREFIX.length)).replace(/sasl\.(ssl|plaintext)/g, 'sasl_$1')
      : settingName(variable.slice(PREFIX.length));
    if (name !== '') addSetting(settings, name, { text, origin: variable, isVariable: true });
  }
  const clusterId = CLUSTER_ID_VARIABLES.find((variable) => variables[variable]);
  if (clusterId !== undefined && !settings.has(CLUSTER_ID))
    settings.set(CLUSTER_ID, { text: variables[clusterId] ?? '', origin: clusterId, isVariable: true });
  return settings;
}

/** True if a cluster id is for new directories only, and not what existing ones must have. */
export function isForFormat({ origin }: Setting): boolean {
  return CLUSTER_ID_VARIABLES.includes(origin);
}

/** The variable of a setting, with the prefix of `like`. */
export function variableOf(name: string, like: string): string {
  const words = name.replaceAll('_', '__').replaceAll('-', '___').replaceAll('.', '_');
  return (like.startsWith(BITNAMI_PREFIX) ? BITNAMI_PREFIX : PREFIX) + words.toUpperCase();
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
