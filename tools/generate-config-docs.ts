/**
 * Generates docs/configuration.md from the config definitions in src/config/.
 *
 * Usage: node tools/generate-config-docs.ts
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ConfigDefinition } from '../src/config/definition.ts';
import { DEVELOPMENT_PROFILE } from '../src/config/development.ts';
import { type ConfigKind, FIXED_WHILE_RUNNING, whyIneffective } from '../src/config/effects.ts';
import { IGNORED_VARIABLES, IGNORED_VARIABLE_PREFIXES } from '../src/config/environment.ts';
import { clientMetricsConfigs } from '../src/config/tables/client-metrics.ts';
import { clientQuotaConfigs, ipQuotaConfigs } from '../src/config/tables/client-quota.ts';
import { dynamicGroupConfigs } from '../src/config/tables/group.ts';
import { groupConfigs } from '../src/config/tables/groups.ts';
import { kraftConfigs } from '../src/config/tables/kraft.ts';
import { logConfigs } from '../src/config/tables/log.ts';
import { networkConfigs } from '../src/config/tables/network.ts';
import { odradekConfigs } from '../src/config/tables/odradek.ts';
import { remoteLogMetadataConfigs } from '../src/config/tables/remote-log-metadata.ts';
import { remoteStorageConfigs } from '../src/config/tables/remote-storage.ts';
import { replicationConfigs } from '../src/config/tables/replication.ts';
import { securityConfigs } from '../src/config/tables/security.ts';
import { serverConfigs } from '../src/config/tables/server.ts';
import { shareGroupConfigs } from '../src/config/tables/share-groups.ts';
import { topicConfigs } from '../src/config/tables/topic.ts';
import { transactionConfigs } from '../src/config/tables/transactions.ts';

/** Path of the generated page. */
export const PAGE = join(import.meta.dirname, '../docs/configuration.md');

type Table = Readonly<Record<string, ConfigDefinition>>;

const brokerSections: readonly (readonly [string, Table])[] = [
  ["Odradek's own", odradekConfigs],
  ['Listeners and connections', networkConfigs],
  ['The node', serverConfigs],
  ['Logs and their cleaning', logConfigs],
  ['Roles, quorum and metadata log', kraftConfigs],
  ['Replication and quotas', replicationConfigs],
  ['Groups and committed offsets', groupConfigs],
  ['Share groups', shareGroupConfigs],
  ['Transactions and idempotent producers', transactionConfigs],
  ['TLS, SASL and tokens', securityConfigs],
  ['Tiered storage', remoteStorageConfigs],
  ['Metadata of tiered storage, behind the prefix `rlmm.config.`', remoteLogMetadataConfigs],
];

/** Renders the contents of docs/configuration.md. */
export function configurationPage(): string {
  const parts = [
    INTRODUCTION,
    '## Development profile',
    DEVELOPMENT,
    list(developmentRows()),
    ENVIRONMENT,
    VARIABLES,
  ];
  parts.push('## Settings of a broker', BROKER_COLUMNS);
  for (const [title, table] of brokerSections) parts.push(`### ${title}`, settingsTable(table));
  parts.push('## Configs of a topic', TOPICS, topicTable());
  parts.push('## Configs of a group', GROUPS, groupTable());
  parts.push('## Quotas of users and client ids', settingsTable(clientQuotaConfigs, 'quota'));
  parts.push('## Quotas of an IP address', settingsTable(ipQuotaConfigs, 'quota'));
  parts.push('## Client metrics subscriptions', settingsTable(clientMetricsConfigs, 'clientMetrics'));
  return `${parts.join('\n\n')}\n`;
}

const INTRODUCTION = `<!-- Written by tools/generate-config-docs.ts; edit the tables in src/config/ or the texts in that file. -->
# Configuration

Odradek takes the settings of Apache Kafka 4.2 by their names, from these places, the later winning:

1. a properties file (\`--config server.properties\`), in Java's syntax, in UTF-8, Latin-1 or UTF-16; without one, the development profile below;
2. environment variables: \`KAFKA_LOG_DIRS\` is \`log.dirs\`;
3. options of the command: \`--set name=value\` for any setting, and short ones for the common:

| option | setting |
| --- | --- |
| \`--port\` | the port of the first listener in \`listeners\` that is not the controllers', and of its advertised address where that had the same port |
| \`--data-dir\` | \`log.dirs\` |
| \`--admin-port\` | \`odradek.admin.port\` |
| \`--cluster-id\` | \`odradek.cluster.id\` |
| \`--format\` | \`odradek.auto.format=true\` |
| \`--log-format\`, \`--log-level\` | \`odradek.log.format\`, \`odradek.log.level\` |

A value that is not allowed, or that does not fit the others, stops the start; the message names the setting, its value, where it was
set and what is allowed.
An unknown name is ignored with a warning. Relative directories are below the working directory.

\`odradek --config server.properties --check\` prints each setting with its origin. It also loads keystores, JAAS logins and principal
mapping rules and reads the owner of each directory, and exits with status 2 if any of them would prevent startup. An unformatted
directory or a listener address of another machine is a warning.

What is listed here is read and checked. A setting that does nothing in this version is marked **No effect**, and the start warns of it
when it is set to something else than its default. One on which access or the safety of data hangs stops the start instead: an
authorizer or a SASL mechanism that is not supported, tiered storage, and whatever names another node.

Odradek does not load Java classes. \`--check\` fails on a custom principal builder, topic or config policy, quota callback or SASL server
callback handler, and startup fails on a custom principal builder if there is an authorizer. To run without such a class, list its setting in
\`odradek.ignored.plugins\`.

Dynamic configs, which are stored in the cluster metadata, override all of the above. A broker warns when one differs from its file.`;

const DEVELOPMENT = `What a start without \`--config\` begins with: one node that is broker and controller, open to this machine only,
with its data in \`./odradek-data\`, formatted when it is empty. Topics come
into being when they are used, with one partition. A node that is its quorum alone needs no listener for controllers.
A node whose settings name other controllers gets Kafka's defaults for the internal topics and the rebalance delay instead.
With \`--config\` none of this applies: then \`process.roles\`, \`node.id\` and \`controller.listener.names\` must be set, and an empty
data directory is only formatted with \`--format\`.`;

const ENVIRONMENT = `## Environment variables

They lie over the file, as in Kafka's container images, and are named alike:

| variable | setting |
| --- | --- |
| \`KAFKA_LOG_DIRS\`, \`KAFKA_CFG_LOG_DIRS\` (Bitnami) | \`log.dirs\`: one underscore is a dot, two are an underscore, three a hyphen; the form without \`CFG\` goes first |
| \`KAFKA_CLUSTER_ID\`, \`KAFKA_KRAFT_CLUSTER_ID\`, \`CLUSTER_ID\` | \`odradek.cluster.id\` of new directories; existing ones keep theirs |
| \`KAFKA_SSL_KEYSTORE_FILENAME\`, \`KAFKA_SSL_TRUSTSTORE_FILENAME\` | \`ssl.keystore.location\`, \`ssl.truststore.location\`: a file in \`/etc/kafka/secrets\` |
| \`KAFKA_SSL_KEY_CREDENTIALS\`, \`KAFKA_SSL_KEYSTORE_CREDENTIALS\`, \`KAFKA_SSL_TRUSTSTORE_CREDENTIALS\` | the three passwords, each from a file in \`/etc/kafka/secrets\` |
| \`KAFKA_OPTS\` | only \`-Djava.security.auth.login.config\`, which names a [JAAS file](sasl.md#jaas-files) |

A variable with another name has no effect; one warning lists them all, or names the setting that is spelled alike. Those of Kafka's scripts, its JVM, its
images and Kubernetes are passed over in silence: ${[...IGNORED_VARIABLES]
  .filter((name) => name !== 'KAFKA_OPTS')
  .map((name) => `\`${name}\``)
  .join(
    ', ',
  )}, ${IGNORED_VARIABLE_PREFIXES.map((name) => `\`${name}…\``).join(', ')}, \`KAFKA_…_SERVICE_…\`. Variables without the prefix, such as \`LOG_DIR\`, \`JMX_PORT\` or \`ALLOW_PLAINTEXT_LISTENER\`, are not looked at.`;

const VARIABLES = `## Variables in values

With \`config.providers\`, values may refer to the environment, to properties files and to mounted secrets, as in Kafka:

\`\`\`properties
config.providers=env,file,dir
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
config.providers.env.param.allowlist.pattern=HOST.*
config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
config.providers.file.param.allowed.paths=/etc/kafka
config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
log.dirs=/data/\${env:HOSTNAME}
broker.rack=\${file:/etc/kafka/common.properties:rack}
ssl.key.password=\${dir:/run/secrets:key-password}
\`\`\`

Other classes stop the start. A variable without a value stays as it is written, with a warning. Complaints, warnings and
\`--check\` show the variable in place of its value. Client properties (\`--command-config\`) take variables too. Among dynamic configs,
the keystore and truststore locations, passwords and PEM texts of a listener do; the providers must be in the broker's static configuration.`;

const BROKER_COLUMNS = `\`listener.name.{name}.{setting}\`, with the listener's name in small letters, sets one of the listener and
security settings for one listener. *Update* says what can change without a restart: for one broker,
for the whole cluster, or only while it runs.`;

const TOPICS =
  'What a topic does not set itself it takes from the broker, from the first of the named settings that is set.';

const GROUPS =
  'What a group does not set itself it takes from the broker, which also bounds what may be set.';

function developmentRows(): string[][] {
  return Object.entries(DEVELOPMENT_PROFILE).map(([name, value]) => [code(name), code(value)]);
}

function list(rows: string[][]): string {
  return markdown(['setting', 'value'], rows);
}

function settingsTable(table: Table, kind: ConfigKind = 'broker'): string {
  const mutable = Object.values(table).some(({ updateMode }) => updateMode !== 'read-only');
  const rows = Object.entries(table).map(([name, definition]) => {
    const row = [code(name), ...facts(definition, whyIneffective(kind, name))];
    if (mutable) row.push(isFixed(name, definition) ? '' : definition.updateMode);
    return row;
  });
  return markdown(['setting', 'meaning', 'type', 'default', 'allowed', ...(mutable ? ['update'] : [])], rows);
}

function isFixed(name: string, { updateMode }: ConfigDefinition): boolean {
  return updateMode === 'read-only' || FIXED_WHILE_RUNNING.has(name);
}

function topicTable(): string {
  const rows = Object.entries(topicConfigs).map(([name, definition]) => {
    const broker = (definition.serverDefaults as readonly string[]).map(code).join(', ');
    return [code(name), ...facts(definition, whyIneffective('topic', name)), broker];
  });
  return markdown(['config', 'meaning', 'type', 'default', 'allowed', 'broker setting'], rows);
}

function groupTable(): string {
  const rows = Object.entries(dynamicGroupConfigs).map(([name, definition]) => {
    const broker = [definition.serverDefault, definition.serverMin, definition.serverMax];
    return [
      code(name),
      ...facts(definition, whyIneffective('group', name)),
      ...broker.map((setting) => (setting === null ? '' : code(setting))),
    ];
  });
  return markdown(
    ['config', 'meaning', 'type', 'default', 'allowed', 'broker setting', 'smallest', 'largest'],
    rows,
  );
}

/**
 * Returns the description, type, default and allowed values cells. The description explains why a setting has
 * no effect, if so.
 */
function facts(definition: ConfigDefinition, ineffective: string | null): string[] {
  const { defaultText, doc, internal, rule, type } = definition;
  return [
    `${doc}${internal ? ' (internal)' : ''}${ineffective === null ? '' : ` **No effect**: ${ineffective}.`}`,
    type.toLowerCase(),
    defaultText === undefined ? '*must be set*' : defaultText === null ? '' : code(defaultText),
    rule?.allowed ?? '',
  ];
}

function code(text: string): string {
  return text === '' ? '(empty)' : `\`${text}\``;
}

function markdown(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  return [line(header), line(header.map(() => '---')), ...rows.map(line)].join('\n');
}

if (import.meta.main) writeFileSync(PAGE, configurationPage());
