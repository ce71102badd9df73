/**
 * ApiVersions, versions 0–5: reports the APIs in the dispatch table, the supported features and the cluster's
 * finalized features. An unsupported request version gets a version 0 response with UNSUPPORTED_VERSION and a
 * single entry giving the supported ApiVersions range.
 */
import { ErrorCode } from '../../base/errors.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { ApiVersionsRequest, ApiVersionsResponse } from '../../protocol/messages/api-versions.ts';
import { ADVERTISED_FEATURES, KRAFT_VERSION_FEATURE } from '../../metadata/features/supported-features.ts';
import { type ApiHandler, api } from '../dispatch-table.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';

const MAX_VERSION = 5;
const FIRST_VERSION_WITH_SOFTWARE = 3;
/** Older clients fail on a supported feature whose minimum level is 0. */
const FIRST_VERSION_WITH_ZERO_FEATURES = 4;
const NO_NODE_ID = -1;
const SOFTWARE_PATTERN = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/;

/** The data sources of an ApiVersions response. */
export interface ApiVersionsSources {
  /** The dispatch table's entries. */
  readonly handlers: () => readonly ApiHandler[];
  /** The latest published metadata. */
  readonly image: () => MetadataImage;
  /** The `kraft.version` level, which is not stored in a metadata record. */
  readonly kraftVersion: () => number;
  /** Compared with the ids that a client expects (KIP-1242). As in Kafka, controllers do not check them. */
  readonly identity?: { readonly clusterId: string; readonly nodeId: number };
}

export function apiVersionsApi(sources: ApiVersionsSources): ApiHandler {
  let apiKeys: { apiKey: number; minVersion: number; maxVersion: number }[] | null = null;
  return api({
    apiKey: ApiKey.API_VERSIONS,
    minVersion: 0,
    maxVersion: MAX_VERSION,
    request: ApiVersionsRequest,
    response: ApiVersionsResponse,
    metadata: sources.image,
    handle(context, request) {
      const { apiVersion, connection } = context;
      if (apiVersion >= FIRST_VERSION_WITH_SOFTWARE) {
        const { clientSoftwareName, clientSoftwareVersion } = request;
        if (!SOFTWARE_PATTERN.test(clientSoftwareName) || !SOFTWARE_PATTERN.test(clientSoftwareVersion)) {
          context.respond({ errorCode: ErrorCode.INVALID_REQUEST, apiKeys: [] });
          return;
        }
        connection.clientSoftwareName = clientSoftwareName;
        connection.clientSoftwareVersion = clientSoftwareVersion;
      }
      const identityError = checkIdentity(sources, request);
      if (identityError !== ErrorCode.NONE) {
        context.respond({ errorCode: identityError, apiKeys: [] });
        return;
      }
      if (connection.sasl && !connection.sasl.onApiVersionsRequest()) {
        context.closeConnection();
        return;
      }
      // Built on first use, because other handlers are registered after this one.
      apiKeys ??= sources.handlers().map((handler) => ({
        apiKey: handler.apiKey,
        minVersion: handler.advertisedMinVersion,
        maxVersion: handler.maxVersion,
      }));
      context.respond({ errorCode: ErrorCode.NONE, apiKeys, ...featuresFor(sources, apiVersion) });
    },
    handleUnsupported(context) {
      context.respond({
        errorCode: ErrorCode.UNSUPPORTED_VERSION,
        apiKeys: [{ apiKey: ApiKey.API_VERSIONS, minVersion: 0, maxVersion: MAX_VERSION }],
      });
    },
  });
}

/** A client sets both ids or neither. If they name another node, its metadata is stale. */
function checkIdentity(
  { identity }: ApiVersionsSources,
  { clusterId, nodeId }: ApiVersionsRequest,
): ErrorCode {
  if ((clusterId === null) !== (nodeId === NO_NODE_ID)) return ErrorCode.INVALID_REQUEST;
  if (clusterId === null || identity === undefined) return ErrorCode.NONE;
  return clusterId === identity.clusterId && nodeId === identity.nodeId
    ? ErrorCode.NONE
    : ErrorCode.REBOOTSTRAP_REQUIRED;
}

function featuresFor({ image, kraftVersion }: ApiVersionsSources, apiVersion: number) {
  // The feature fields were added in the same version as the client software fields.
  if (apiVersion < FIRST_VERSION_WITH_SOFTWARE) return {};
  const { features, provenance } = image();
  const levels = [...features.levels];
  if (kraftVersion() > 0) levels.push([KRAFT_VERSION_FEATURE, kraftVersion()]);
  return {
    supportedFeatures: ADVERTISED_FEATURES.filter(
      ({ minLevel }) => apiVersion >= FIRST_VERSION_WITH_ZERO_FEATURES || minLevel > 0,
    ).map(({ name, minLevel, maxLevel }) => ({ name, minVersion: minLevel, maxVersion: maxLevel })),
    finalizedFeaturesEpoch: provenance.offset,
    finalizedFeatures: levels.map(([name, level]) => ({
      name,
      maxVersionLevel: level,
      minVersionLevel: level,
    })),
  };
}
