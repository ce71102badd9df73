/**
 * ListConfigResources, versions 0–1 (KIP-1142): lists the resources that have configs. Version 0 lists only
 * client metrics subscriptions.
 */
import { ErrorCode } from '../../../base/errors.ts';
import {
  ConfigResourceType,
  parseConfigResourceKey,
} from '../../../metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  ListConfigResourcesRequest,
  ListConfigResourcesResponse,
} from '../../../protocol/messages/list-config-resources.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { Services } from '../services.ts';

const { TOPIC, BROKER, BROKER_LOGGER, CLIENT_METRICS, GROUP } = ConfigResourceType;
/** The resource types, in response order. */
const ALL_TYPES: readonly number[] = [GROUP, CLIENT_METRICS, BROKER_LOGGER, BROKER, TOPIC];

export function listConfigResourcesApi({ authorizer, metadataCache }: Services): ApiHandler {
  return api({
    apiKey: ApiKey.LIST_CONFIG_RESOURCES,
    minVersion: 0,
    maxVersion: 1,
    request: ListConfigResourcesRequest,
    response: ListConfigResourcesResponse,
    handle(context, { resourceTypes }) {
      const reject = (errorCode: ErrorCode) =>
        context.respond({ throttleTimeMs: 0, errorCode, configResources: [] });
      if (
        !authorizer.authorize(context, AclOperation.DESCRIBE_CONFIGS, ResourceType.CLUSTER, CLUSTER_RESOURCE)
      )
        return reject(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
      // Kafka also reports an unknown resource type as UNSUPPORTED_VERSION.
      if (resourceTypes.some((type) => !ALL_TYPES.includes(type)))
        return reject(ErrorCode.UNSUPPORTED_VERSION);
      const requestedTypes = resourceTypes.length === 0 ? ALL_TYPES : resourceTypes;
      const types =
        context.apiVersion === 0
          ? [CLIENT_METRICS]
          : ALL_TYPES.filter((type) => requestedTypes.includes(type));
      return context.respond({
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        configResources: types.flatMap((resourceType) =>
          resourceNames(metadataCache.image, resourceType).map((resourceName) => ({
            resourceName,
            resourceType,
          })),
        ),
      });
    },
  });
}

/**
 * Lists all topics or brokers. Groups and client metrics subscriptions are listed only if they have a config
 * set.
 */
function resourceNames({ topics, cluster, configs }: MetadataImage, type: number): string[] {
  if (type === TOPIC) return [...topics.all()].map(({ name }) => name);
  if (type === BROKER || type === BROKER_LOGGER) return [...cluster.brokers.keys()].map(String);
  return [...configs.resources.keys()]
    .map(parseConfigResourceKey)
    .filter((resource) => resource.type === type)
    .map(({ name }) => name);
}
