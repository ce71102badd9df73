/** Checks whether a cluster can be mirrored, with read-only requests. */
import { ErrorCode, errorName } from '../../base/errors.ts';
import { pluralize } from '../../base/units.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { describeAcls } from '../../client/admin/acls.ts';
import { Admin, type AdminOptions } from '../../client/admin/admin.ts';
import { describeClientQuotas } from '../../client/admin/client-quotas.ts';
import { describeMirrors } from '../../client/admin/mirror-admin.ts';
import { describeScramUsers } from '../../client/admin/scram-users.ts';
import { TransactionAdmin } from '../../client/admin/transaction-admin.ts';
import { ClientError } from '../../client/client-error.ts';
import { type ClientPorts, Cluster } from '../../client/cluster.ts';
import { formatAddress } from '../../config/endpoints.ts';
import type { MirrorSettings } from '../../config/mirror/mirror-settings.ts';
import { MIRROR_CONFIG } from '../../config/topic-config.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { chunksOf } from '../catalog/chunks.ts';
import { ClusterCatalog } from '../catalog/cluster-catalog.ts';
import { someNames } from '../catalog/problems.ts';
import { asClientError } from '../catalog/source-client.ts';
import { deleteRetentionMsOf, DURABILITY_CONFIGS, SOURCE_CONFIGS } from '../catalog/topic-configs.ts';
import { checkRecords } from './check-records.ts';
import { checkCatalog, type CheckSelection, type SourceReport } from './source-report.ts';

/** Introduced by Kafka 2.1, together with leader epoch validation for consumers (KIP-320). */
const MIN_FETCH_VERSION = 10;
const MAX_CONNECT_MS = 5_000;
const SHORT_RETENTION_MS = 6 * 3_600_000;
const TOPICS_PER_REQUEST = 200;
/** Only a principal that may describe every topic may describe this one. */
const PROBE_TOPIC = '__odradek_mirror_probe';

export async function checkCluster(
  ports: ClientPorts,
  clientOptions: AdminOptions & { readonly timeoutMs: number },
  selection: CheckSelection,
  report: SourceReport,
): Promise<void> {
  const options = { ...clientOptions, dryRun: true };
  const { timeoutMs } = options;
  const { settings } = selection;
  const admin = new Admin(ports, options);
  const catalog = new ClusterCatalog(ports, options);
  const cluster = new Cluster(ports, options);
  const transactions = new TransactionAdmin(ports, options);
  try {
    await checkBrokers(admin, Math.min(timeoutMs, MAX_CONNECT_MS), report);
    if (report.problems.length > 0) return;
    await checkCatalog(catalog, selection, report);
    checkTopics(settings, report);
    if (settings.isFailback) report.mirrors = await describeMirrors(admin, null).catch(asClientError);
    await report.attempt('the records', () =>
      checkRecords({ admin, cluster, transactions, timeoutMs }, report),
    );
    await report.attempt('the configs', () => checkOverrides(admin, settings, report));
    await report.attempt('the permissions', () => checkSecurity(admin, settings, report));
  } finally {
    for (const client of [admin, catalog, cluster, transactions]) client.close();
  }
}

async function checkBrokers(admin: Admin, connectMs: number, report: SourceReport): Promise<void> {
  const error = await admin.probe().catch(asClientError);
  if (error instanceof ClientError) return reportConnectionError(error, report);
  const checks = admin.knownBrokers.map(async (broker) => {
    const versions = await admin.apiVersions(broker.nodeId, connectMs).catch(asClientError);
    if (versions instanceof ClientError)
      report.addBlocker(
        'broker-unreachable',
        null,
        `Broker ${broker.nodeId} advertises ${formatAddress(broker)}, which is unreachable from this machine ` +
          `(${versions.message}). Every destination broker must be able to reach it.`,
      );
    else if (
      !versions.some(({ apiKey, maxVersion }) => apiKey === ApiKey.FETCH && maxVersion >= MIN_FETCH_VERSION)
    )
      report.addBlocker(
        'source-too-old',
        null,
        `Broker ${broker.nodeId} is older than Kafka 2.1. Upgrade it.`,
      );
  });
  await Promise.all(checks);
}

function reportConnectionError({ reason, errorCode, message }: ClientError, report: SourceReport): void {
  if (errorCode === ErrorCode.UNSUPPORTED_SASL_MECHANISM)
    report.addBlocker(
      'unsupported-authentication',
      null,
      `${message}. A mirror supports SCRAM, PLAIN, OAUTHBEARER, GSSAPI and mutual TLS.`,
    );
  else if (errorCode === ErrorCode.SASL_AUTHENTICATION_FAILED)
    report.addBlocker('authentication-failed', null, message);
  else if (reason === 'VERSION_UNSUPPORTED' || reason === 'MALFORMED_REQUEST')
    report.addBlocker(
      'source-too-old',
      null,
      `The source is a controller, or older than Kafka 2.1: ${message}.`,
    );
  else report.addBlocker('source-unavailable', null, `${message}. Check the address and security.protocol.`);
}

function checkTopics(settings: MirrorSettings, report: SourceReport): void {
  if (report.topics.some(({ topicId }) => topicId === ZERO_UUID))
    report.addWarning(
      'no-topic-ids',
      null,
      'The source has no topic IDs, so a recreated topic may go unnoticed.',
    );
  for (const { name, configs } of report.topics) {
    if (configs === null) continue;
    const warnIfShort = (code: string, config: string, valueMs: number): void => {
      if (valueMs >= 0 && valueMs < SHORT_RETENTION_MS)
        report.addWarning(
          code,
          name,
          `${name} has ${config}=${valueMs}, and stops if the mirror lags by more. Raise it on the source.`,
        );
    };
    warnIfShort('short-delete-retention', 'delete.retention.ms', deleteRetentionMsOf(configs) ?? -1);
    const format = configs.get('message.format.version') ?? '';
    if (/^0\.(8|9|10)\b/.test(format))
      report.addWarning(
        'old-format-configured',
        name,
        `${name} has message.format.version=${format}. Raise it to 0.11 or later.`,
      );
    if (settings.skipsExpired(name)) continue;
    if (configs.get('cleanup.policy')?.includes('delete') === true)
      warnIfShort('short-retention', 'retention.ms', Number(configs.get('retention.ms')));
    if (name.endsWith('-repartition'))
      report.addWarning(
        'purged-topic',
        name,
        `Kafka Streams may purge ${name} before it is copied. Use --skip-expired '.*-repartition'.`,
      );
  }
}

async function checkOverrides(admin: Admin, settings: MirrorSettings, report: SourceReport): Promise<void> {
  const followed = SOURCE_CONFIGS.filter((config) => DURABILITY_CONFIGS.every(({ name }) => name !== config));
  const handled = new Set([...followed, ...settings.topicConfigs.keys(), MIRROR_CONFIG]);
  const omitted: { readonly topic: string; readonly config: string }[] = [];
  for (const topics of chunksOf(report.topics, TOPICS_PER_REQUEST))
    for (const { name: topic, configs } of await admin.describeTopicConfigs(topics.map(({ name }) => name)))
      for (const { name, isDefault } of configs)
        if (!isDefault && !handled.has(name)) omitted.push({ topic, config: name });
  for (const [config, uses] of Map.groupBy(omitted, (use) => use.config)) {
    const topics = someNames(uses.map(({ topic }) => topic));
    report.addWarning(
      'config-not-copied',
      null,
      `${config} of ${topics} is not copied. Set it on the copies if you need it.`,
    );
  }
}

async function checkSecurity(admin: Admin, settings: MirrorSettings, report: SourceReport): Promise<void> {
  const [probe] = await admin.describeTopics([PROBE_TOPIC]);
  if (probe?.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    report.addWarning(
      'topics-hidden',
      null,
      'The source does not grant Describe on all topics. Topics without it are not copied.',
    );
  const warnIfAny = (
    code: string,
    noun: string,
    found: readonly unknown[] | ClientError,
    advice: string,
  ): void => {
    if (!(found instanceof ClientError)) {
      if (found.length > 0)
        report.addWarning(code, null, `${pluralize(found.length, noun)} will not be copied. ${advice}`);
    } else if (found.errorCode !== ErrorCode.SECURITY_DISABLED)
      report.addWarning(code, null, `${noun}s are not copied, and cannot be listed (${reasonOf(found)}).`);
  };
  const acls = await describeAcls(admin, {}).catch(asClientError);
  if (settings.includesAcl === null) warnIfAny('acls-not-selected', 'ACL', acls, 'Select them with --acls.');
  else if (acls instanceof ClientError)
    report.addBlocker(
      'acls-unreadable',
      null,
      `Cannot list the ACLs (${reasonOf(acls)}). Grant Describe on the cluster, or omit --acls.`,
    );
  const users = await describeScramUsers(admin, []).catch(asClientError);
  warnIfAny('scram-users', 'SCRAM user', users, 'Recreate them with "odradek users".');
  const quotas = await describeClientQuotas(admin, {}).catch(asClientError);
  warnIfAny('quotas', 'client quota', quotas, 'Recreate them with "odradek quotas".');
}

/** Kafka's message for a denial quotes the entire request. */
function reasonOf({ errorCode, message }: ClientError): string {
  return errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED ? errorName(errorCode) : message;
}
