import { ErrorCode } from '../../base/errors.ts';
import type { Steps } from '../../base/steps.ts';
import {
  validateAlterations,
  applyOperations,
  type ConfigAlteration,
  type ConfigOperation,
  ConfigOperationType,
  replacementOperations,
} from '../../metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import { hasCordonedLogDirs, partitionRecordVersion } from '../../metadata/features/metadata-version.ts';
import { NO_PARTITION_CHANGE } from '../../metadata/topics/partition-registration.ts';
import { ELR_FEATURE } from '../../metadata/features/supported-features.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import { MIN_INSYNC_REPLICAS } from './config-rules.ts';
import { type ConfigContext, withConfigRecords } from './config-context.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import { type ApiError, type ControllerResult, apiError } from '../controller-request.ts';
import { validateTopicName } from '../../metadata/topics/topic-names.ts';
import { validateTiering } from './tiering-rules.ts';
import { MIRROR_CONFIG } from '../../config/topic-config.ts';
import { POLICY_PREFIX } from '../../config/policy/policy-configs.ts';
import { checkConfigPolicy } from './policy-checks.ts';

/** Prefixes of the cluster-default configs that the controller enforces. */
const CONTROLLER_PREFIXES = [POLICY_PREFIX, 'odradek.maintenance.', 'odradek.balancer.'] as const;

/** A valid alteration of one resource. */
interface ConfigChange {
  readonly records: MetadataRecord[];
  /** The resource's configs after the change. */
  readonly result: ReadonlyMap<string, string>;
}

/** Handles IncrementalAlterConfigs (KIP-339). Each resource is altered atomically, or fails alone. */
export function incrementalAlterConfigs(
  context: ConfigContext,
  request: ControllerApis[typeof ApiKey.INCREMENTAL_ALTER_CONFIGS]['request'],
): Steps<ControllerResult<ControllerApis[typeof ApiKey.INCREMENTAL_ALTER_CONFIGS]['response']>> {
  const alterations = request.resources.map(({ configs, ...resource }) => ({
    ...resource,
    operations: configs,
  }));
  return alterResources(context, alterations, request.validateOnly);
}

/** Handles AlterConfigs, which replaces the dynamic configs of each resource. */
export function alterConfigs(
  context: ConfigContext,
  request: ControllerApis[typeof ApiKey.ALTER_CONFIGS]['request'],
): Steps<ControllerResult<ControllerApis[typeof ApiKey.ALTER_CONFIGS]['response']>> {
  const { configs } = context.state.image;
  const alterations = request.resources.map(({ resourceType, resourceName, configs: requested }) => ({
    resourceType,
    resourceName,
    operations: replacementOperations(configs.of(resourceType, resourceName), requested).filter(
      ({ name, configOperation }) =>
        configOperation !== ConfigOperationType.DELETE ||
        !survivesReplacement(resourceType, resourceName, name),
    ),
  }));
  return alterResources(context, alterations, request.validateOnly);
}

/** Tools that know only Kafka's configs must not erase the ones that the controller enforces. */
function survivesReplacement(resourceType: number, resourceName: string, name: string): boolean {
  if (resourceType === ConfigResourceType.TOPIC) return name === MIRROR_CONFIG;
  const isClusterDefault = resourceType === ConfigResourceType.BROKER && resourceName === '';
  return isClusterDefault && CONTROLLER_PREFIXES.some((prefix) => name.startsWith(prefix));
}

/**
 * Returns the records that set configs of a new or existing topic, or an error if they are invalid. Topic
 * policies are not checked.
 */
export function setTopicConfigs(
  context: ConfigContext,
  topic: string,
  configs: readonly { readonly name: string; readonly value: string | null }[],
): MetadataRecord[] | ApiError {
  const missing = configs.find(({ value }) => value === null);
  if (missing !== undefined) {
    return apiError(ErrorCode.INVALID_CONFIG, `Null value not supported for topic configs: ${missing.name}`);
  }
  const operations = configs.map(({ name, value }) => ({
    name,
    configOperation: ConfigOperationType.SET,
    value,
  }));
  const change = planChange(context, {
    resourceType: ConfigResourceType.TOPIC,
    resourceName: topic,
    operations,
  });
  return 'errorCode' in change ? change : change.records;
}

/**
 * Each resource is validated with the earlier changes applied, because a topic's configs and the defaults
 * that it inherits can be valid separately but not together.
 */
function* alterResources(
  initial: ConfigContext,
  alterations: readonly ConfigAlteration[],
  validateOnly: boolean,
): Steps<ControllerResult<ControllerApis[typeof ApiKey.INCREMENTAL_ALTER_CONFIGS]['response']>> {
  const records: MetadataRecord[] = [];
  const errors = validateAlterations(alterations);
  const responses: (ApiError & Omit<ConfigAlteration, 'operations'>)[] = [];
  let context = initial;
  for (const [i, alteration] of alterations.entries()) {
    if (i > 0) yield;
    const { resourceType, resourceName } = alteration;
    const outcome = errors[i] ?? (yield* alterResource(context, alteration));
    if ('errorCode' in outcome) {
      responses.push({ ...outcome, resourceType, resourceName });
    } else {
      for (const record of outcome) records.push(record);
      context = withConfigRecords(context, outcome);
      responses.push({ ...apiError(ErrorCode.NONE), resourceType, resourceName });
    }
  }
  return {
    records: validateOnly ? [] : records,
    isAtomic: true,
    response: { throttleTimeMs: 0, responses },
  };
}

function* alterResource(
  context: ConfigContext,
  alteration: ConfigAlteration,
): Steps<MetadataRecord[] | ApiError> {
  const change = validateResourceName(alteration) ?? planChange(context, alteration);
  if ('errorCode' in change) return change;
  return (
    validateResourceExists(context, alteration) ??
    (yield* checkConfigPolicy(context, alteration, change.result)) ??
    change.records
  );
}

function planChange(context: ConfigContext, alteration: ConfigAlteration): ConfigChange | ApiError {
  const { resourceType, resourceName, operations } = alteration;
  const { configs, features } = context.state.image;
  const current = configs.of(resourceType, resourceName);
  const result = applyOperations(resourceType, current, operations);
  if ('errorCode' in result) return result;
  if (resourceType === ConfigResourceType.TOPIC && result.get(MIRROR_CONFIG) !== current.get(MIRROR_CONFIG))
    return apiError(
      ErrorCode.INVALID_CONFIG,
      `${MIRROR_CONFIG} cannot be set or removed. Promotion or failover makes a mirror topic writable.`,
    );
  const altered = new Set(operations.map(({ name }) => name));
  // Stored broker configs were validated when they were set, so only the altered ones are checked. Other
  // resources are validated as a whole.
  const isBroker = resourceType === ConfigResourceType.BROKER;
  const toValidate = isBroker ? new Map([...result].filter(([name]) => altered.has(name))) : result;
  if (isBroker && altered.has('cordoned.log.dirs') && !hasCordonedLogDirs(features.metadataVersion))
    return apiError(
      ErrorCode.INVALID_CONFIG,
      'cordoned.log.dirs requires metadata.version 4.3-IV0 or later.',
    );
  const hasElr = features.level(ELR_FEATURE) > 0;
  const error =
    (hasElr ? validateMinInsyncReplicas(alteration, result) : null) ??
    context.configRules.validate(resourceType, resourceName, toValidate) ??
    validateTiering(context, alteration, result);
  if (error !== null) return error;
  const records: MetadataRecord[] = [];
  for (const name of altered) {
    const value = result.get(name) ?? null;
    if (value === (current.get(name) ?? null)) continue;
    records.push(metadataRecord('ConfigRecord', { resourceType, resourceName, name, value }));
    if (name !== MIN_INSYNC_REPLICAS || !hasElr) continue;
    for (const record of clearElrRecords(context, alteration)) records.push(record);
  }
  return { records, result };
}

/**
 * Clears the eligible leader replicas that were determined under the previous `min.insync.replicas`. Kafka
 * writes a single ClearElrRecord, but released versions of Odradek and Kafka disagree on whether that record
 * bumps the partition epoch (see `clearElrEpochBump`). A PartitionChangeRecord per partition is unambiguous.
 */
function* clearElrRecords(
  { state }: ConfigContext,
  { resourceType, resourceName }: ConfigAlteration,
): IterableIterator<MetadataRecord> {
  const { features, topics } = state.image;
  const isClusterWide = resourceType === ConfigResourceType.BROKER && resourceName === '';
  const topic = resourceType === ConfigResourceType.TOPIC ? topics.byName(resourceName) : undefined;
  const affected = isClusterWide ? topics.all() : topic === undefined ? [] : [topic];
  const version = partitionRecordVersion(features.metadataVersion);
  for (const { id: topicId, partitions } of affected) {
    for (const [partitionId, { elr, lastKnownElr }] of partitions) {
      if (elr.length === 0 && lastKnownElr.length === 0) continue;
      const change = {
        ...NO_PARTITION_CHANGE,
        topicId,
        partitionId,
        eligibleLeaderReplicas: [],
        lastKnownElr: [],
      };
      yield metadataRecord('PartitionChangeRecord', change, version);
    }
  }
}

/**
 * With ELR enabled, all nodes must use the same `min.insync.replicas`. The cluster-level value cannot be
 * removed, and broker-level overrides are not allowed.
 */
function validateMinInsyncReplicas(
  { resourceType, resourceName, operations }: ConfigAlteration,
  result: ReadonlyMap<string, string>,
): ApiError | null {
  const isAltered = (operation: ConfigOperation) => operation.name === MIN_INSYNC_REPLICAS;
  if (resourceType !== ConfigResourceType.BROKER || !operations.some(isAltered)) return null;
  if (resourceName !== '') {
    const message = `Broker-level ${MIN_INSYNC_REPLICAS} cannot be altered while ELR is enabled.`;
    return apiError(ErrorCode.INVALID_CONFIG, message);
  }
  if (result.has(MIN_INSYNC_REPLICAS)) return null;
  const message = `Cluster-level ${MIN_INSYNC_REPLICAS} cannot be removed while ELR is enabled.`;
  return apiError(ErrorCode.INVALID_CONFIG, message);
}

function validateResourceName({ resourceType, resourceName }: ConfigAlteration): ApiError | null {
  const isEmpty = resourceName === '';
  switch (resourceType) {
    case ConfigResourceType.TOPIC: {
      if (isEmpty) return apiError(ErrorCode.INVALID_REQUEST, 'Default topic resources are not allowed.');
      const error = validateTopicName(resourceName);
      return error === null ? null : apiError(ErrorCode.INVALID_TOPIC_EXCEPTION, error);
    }
    case ConfigResourceType.BROKER:
      // The empty name selects the cluster-wide defaults; any other name must be a node id.
      return isEmpty || /^(0|[1-9]\d{0,9})$/.test(resourceName)
        ? null
        : apiError(ErrorCode.INVALID_REQUEST, 'Unable to parse broker name as a base 10 number.');
    case ConfigResourceType.GROUP:
      return isEmpty ? apiError(ErrorCode.INVALID_REQUEST, 'Default group resources are not allowed.') : null;
    case ConfigResourceType.CLIENT_METRICS:
      return isEmpty ? apiError(ErrorCode.INVALID_REQUEST, "Subscription name can't be empty") : null;
    default:
      return apiError(ErrorCode.INVALID_REQUEST, `Unknown resource type ${resourceType}.`);
  }
}

function validateResourceExists(
  context: ConfigContext,
  { resourceType, resourceName }: ConfigAlteration,
): ApiError | null {
  const { topics, cluster } = context.state.image;
  if (resourceType === ConfigResourceType.TOPIC && topics.byName(resourceName) === undefined) {
    return apiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `The topic '${resourceName}' does not exist.`);
  }
  if (resourceType !== ConfigResourceType.BROKER || resourceName === '') return null;
  const id = Number(resourceName);
  return cluster.broker(id) !== undefined || cluster.controllers.has(id)
    ? null
    : apiError(ErrorCode.BROKER_ID_NOT_REGISTERED, `No node with id ${id} found.`);
}
