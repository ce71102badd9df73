import { ErrorCode } from '../base/errors.ts';
import { ConfigResourceType } from '../metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import { type MetadataRecord, metadataRecord } from '../metadata/metadata-record.ts';
import {
  changesMetadata,
  hasControllerRegistration,
  METADATA_VERSION_FEATURE,
} from '../metadata/features/metadata-version.ts';
import {
  ELR_FEATURE,
  KRAFT_VERSION_FEATURE,
  supportedFeature,
} from '../metadata/features/supported-features.ts';
import type { ApiKey } from '../protocol/api-keys.ts';
import { MIN_INSYNC_REPLICAS } from './configs/config-rules.ts';
import type { ControllerContext } from './controller-context.ts';
import type { ControllerApis } from '../metadata/channel/controller-apis.ts';
import { type ApiError, type ControllerResult, apiError } from './controller-request.ts';

type FeatureUpdate = ControllerApis[typeof ApiKey.UPDATE_FEATURES]['request']['featureUpdates'][number];

/** Protocol codes for the upgrade type in UpdateFeatures. */
const UPGRADE = 1;
const SAFE_DOWNGRADE = 2;
const UNSAFE_DOWNGRADE = 3;

/** Feature levels that would result from applying all updates in the request. */
type ProposedLevels = ReadonlyMap<string, number>;

/**
 * Handles UpdateFeatures (KIP-584, KIP-1022) atomically. Each level must be supported by this controller and
 * by every registered node, and downgrades must be requested explicitly. `metadata.version` can be downgraded
 * only if no metadata would be lost, and `kraft.version` cannot be downgraded at all.
 */
export function updateFeatures(
  context: ControllerContext,
  request: ControllerApis[typeof ApiKey.UPDATE_FEATURES]['request'],
  apiVersion: number,
): ControllerResult<ControllerApis[typeof ApiKey.UPDATE_FEATURES]['response']> {
  const { image } = context.state;
  const updates = request.featureUpdates;
  const proposed = new Map(image.features.levels);
  proposed.set(METADATA_VERSION_FEATURE, image.features.metadataVersion);
  for (const { feature, maxVersionLevel } of updates) proposed.set(feature, maxVersionLevel);
  const seen = new Set<string>();
  for (const update of updates) {
    const error = seen.has(update.feature)
      ? apiError(ErrorCode.INVALID_REQUEST, `Feature ${update.feature} is listed more than once.`)
      : validateUpdate(context, update, apiVersion, proposed);
    if (error !== null) return errorResult(error);
    seen.add(update.feature);
  }
  const response = {
    throttleTimeMs: 0,
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    // Since v2, the response has only a top-level error and no per-feature results.
    results:
      apiVersion >= 2
        ? []
        : updates.map(({ feature }) => ({ feature, errorCode: ErrorCode.NONE, errorMessage: null })),
  };
  if (request.validateOnly) return { records: [], response };
  const kraftVersion = updates.find(({ feature }) => feature === KRAFT_VERSION_FEATURE)?.maxVersionLevel;
  return {
    records: featureRecords(context, updates),
    isAtomic: true,
    response,
    ...(kraftVersion === undefined || kraftVersion === context.kraftVersion.level
      ? {}
      : { kraftVersionUpgrade: kraftVersion }),
  };
}

function errorResult({
  errorCode,
  errorMessage,
}: ApiError): ControllerResult<ControllerApis[typeof ApiKey.UPDATE_FEATURES]['response']> {
  const message = `The update failed for all features since the following feature had an error: ${errorMessage ?? ''}`;
  return {
    records: [],
    response: { throttleTimeMs: 0, errorCode, errorMessage: message, results: [] },
  };
}

function featureRecords(context: ControllerContext, updates: readonly FeatureUpdate[]): MetadataRecord[] {
  const { image } = context.state;
  const records: MetadataRecord[] = [];
  for (const { feature: name, maxVersionLevel: featureLevel } of updates) {
    // The Raft layer writes `kraft.version`; see `kraftVersionUpgrade`.
    if (name === KRAFT_VERSION_FEATURE || featureLevel === image.features.level(name)) continue;
    if (name === ELR_FEATURE && featureLevel > 0) records.push(...minInsyncReplicasRecords(context));
    records.push(metadataRecord('FeatureLevelRecord', { name, featureLevel }));
  }
  return records;
}

/**
 * ELR requires all nodes to agree on `min.insync.replicas`. Sets the cluster-level value if it is missing and
 * removes broker-level overrides.
 */
function minInsyncReplicasRecords(context: ControllerContext): MetadataRecord[] {
  const { configs, cluster } = context.state.image;
  const configRecord = (resourceName: string, value: string | null): MetadataRecord =>
    metadataRecord('ConfigRecord', {
      resourceType: ConfigResourceType.BROKER,
      resourceName,
      name: MIN_INSYNC_REPLICAS,
      value,
    });
  const records: MetadataRecord[] = [];
  if (!configs.of(ConfigResourceType.BROKER, '').has(MIN_INSYNC_REPLICAS)) {
    records.push(configRecord('', String(context.configRules.staticMinInsyncReplicas)));
  }
  for (const id of [...cluster.brokers.keys()].sort((a, b) => a - b)) {
    const overrides = configs.of(ConfigResourceType.BROKER, String(id));
    if (overrides.has(MIN_INSYNC_REPLICAS)) records.push(configRecord(String(id), null));
  }
  return records;
}

function validateUpdate(
  context: ControllerContext,
  update: FeatureUpdate,
  apiVersion: number,
  proposed: ProposedLevels,
): ApiError | null {
  const { feature, maxVersionLevel: level } = update;
  const { image } = context.state;
  const invalid = (message: string) =>
    apiError(
      ErrorCode.INVALID_UPDATE_VERSION,
      `Invalid update version ${level} for feature ${feature}. ${message}`,
    );
  // v0 has an `allowDowngrade` flag instead of an upgrade type.
  const upgradeType = apiVersion > 0 ? update.upgradeType : update.allowDowngrade ? SAFE_DOWNGRADE : UPGRADE;
  if (upgradeType < UPGRADE || upgradeType > UNSAFE_DOWNGRADE) {
    return invalid('The controller does not support the given upgrade type.');
  }
  if (level < 0) return invalid('A feature version cannot be less than 0.');
  const unsupported = reasonNotSupported(image, feature, level);
  if (unsupported !== null) return invalid(unsupported);
  const current = currentLevel(context, feature);
  if (level < current && upgradeType === UPGRADE) {
    return invalid(
      "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade.",
    );
  }
  if (level > current && upgradeType !== UPGRADE) return invalid("Can't downgrade to a newer version.");
  // The Raft layer checks the voters' support for `kraft.version`.
  const voterId =
    level > current && feature !== KRAFT_VERSION_FEATURE ? unregisteredVoter(context) : undefined;
  if (voterId !== undefined)
    return invalid(`Controller ${voterId} has not registered, and may not support this feature.`);
  if (feature === METADATA_VERSION_FEATURE) return validateMetadataVersionUpdate(current, level, upgradeType);
  if (feature === KRAFT_VERSION_FEATURE) {
    if (level < current) return invalid("Can't downgrade the version of this feature.");
    return level === current ? null : context.kraftVersion.validateUpgrade(level);
  }
  const requiredVersion = supportedFeature(feature)?.requiredMetadataVersion ?? 0;
  if (level === 0 || (proposed.get(METADATA_VERSION_FEATURE) ?? 0) >= requiredVersion) return null;
  return invalid(
    `${feature} could not be set to ${level} because it depends on metadata.version level ${requiredVersion}`,
  );
}

function currentLevel({ state, kraftVersion }: ControllerContext, feature: string): number {
  if (feature === METADATA_VERSION_FEATURE) return state.image.features.metadataVersion;
  return feature === KRAFT_VERSION_FEATURE ? kraftVersion.level : state.image.features.level(feature);
}

/** Returns a message naming a node that does not support `level`, or null if all nodes support it. */
function reasonNotSupported(image: MetadataImage, feature: string, level: number): string | null {
  const supported = supportedFeature(feature);
  const localError = checkRange('The controller', level, supported?.minLevel ?? 0, supported?.maxLevel ?? 0);
  if (localError !== null) return localError;
  const checkNode = (
    nodeName: string,
    features: readonly { name: string; minSupportedVersion: number; maxSupportedVersion: number }[],
  ): string | null => {
    const range = features.find(({ name }) => name === feature);
    return checkRange(nodeName, level, range?.minSupportedVersion ?? 0, range?.maxSupportedVersion ?? 0);
  };
  for (const broker of image.cluster.brokers.values()) {
    const message = checkNode(`Broker ${broker.id}`, broker.features);
    if (message !== null) return message;
  }
  if (!hasControllerRegistration(image.features.metadataVersion)) return null;
  for (const [id, controller] of image.cluster.controllers) {
    const message = checkNode(`Controller ${id}`, controller.features);
    if (message !== null) return message;
  }
  return null;
}

/** Returns a voter of a static quorum whose supported levels are unknown. */
function unregisteredVoter({
  state,
  configRules,
  kraftVersion,
  nodeId,
}: ControllerContext): number | undefined {
  const { cluster, features } = state.image;
  if (kraftVersion.level > 0 || !hasControllerRegistration(features.metadataVersion)) return undefined;
  return configRules.staticVoterIds.find((id) => id !== nodeId && !cluster.controllers.has(id));
}

function checkRange(nodeName: string, level: number, min: number, max: number): string | null {
  if (level >= min && level <= max) return null;
  if (max === 0) return `${nodeName} does not support this feature.`;
  return `${nodeName} only supports versions ${min === max ? min : `${min}-${max}`}`;
}

function validateMetadataVersionUpdate(current: number, level: number, upgradeType: number): ApiError | null {
  if (level >= current || !changesMetadata(current, level)) return null;
  const message =
    upgradeType === UNSAFE_DOWNGRADE
      ? 'Unsafe metadata downgrade is not supported in this version.'
      : 'Refusing to perform the requested downgrade because it might delete metadata information.';
  return apiError(
    ErrorCode.INVALID_UPDATE_VERSION,
    `Unsupported metadata.version downgrade from ${current} to ${level}. ${message}`,
  );
}
