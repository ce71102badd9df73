/**
 * AlterConfigs, versions 0–2, and IncrementalAlterConfigs, versions 0–1. The active controller applies the
 * changes, but only a broker can validate its own configs, so it rejects invalid resources and forwards the
 * rest. Log levels are changed locally.
 */
import { ErrorCode } from '../../../base/errors.ts';
import type { ControllerApis } from '../../../metadata/channel/controller-apis.ts';
import type { DynamicBrokerConfigs } from '../../../config/dynamic/dynamic-broker-configs.ts';
import {
  validateAlterations,
  applyOperations,
  type ConfigAlteration,
  type ConfigAlterationError,
  replacementOperations,
} from '../../../metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../../metadata/configs/configurations-image.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { AlterConfigsRequest, AlterConfigsResponse } from '../../../protocol/messages/alter-configs.ts';
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../../protocol/messages/incremental-alter-configs.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import { nodeTls } from '../../../security/tls/node-tls.ts';
import type { RequestContext } from '../../request-context.ts';
import type { AdminServices } from './admin-services.ts';
import { forwardAdminRequest } from './admin-forwarding.ts';
import { alterLogLevels, type LoggerServices } from './broker-loggers.ts';

type ResourceResults = ControllerApis[typeof ApiKey.INCREMENTAL_ALTER_CONFIGS]['response']['responses'];
/** The result for a resource that this node rejects or handles itself, or null if it is to be forwarded. */
type LocalResult = { readonly errorCode: ErrorCode; readonly errorMessage: string | null } | null;

const CORDONED_LOG_DIRS = 'cordoned.log.dirs';
const SUCCESS = { errorCode: ErrorCode.NONE, errorMessage: null } as const;

/**
 * @param configs this broker's dynamic configs. Null on a controller, which skips the broker-specific
 * validation.
 */
export function alterConfigsApis(
  services: AdminServices & LoggerServices,
  configs: DynamicBrokerConfigs | null,
): ApiHandler[] {
  const validator = new AlterationValidator(services, configs);
  return [alterConfigsApi(services, validator), incrementalAlterConfigsApi(services, validator)];
}

function alterConfigsApi(services: AdminServices, validator: AlterationValidator): ApiHandler {
  return api({
    apiKey: ApiKey.ALTER_CONFIGS,
    minVersion: 0,
    maxVersion: 2,
    request: AlterConfigsRequest,
    response: AlterConfigsResponse,
    handle(context, request) {
      const { resources } = request;
      const currentConfigs = services.metadataCache.image.configs;
      const alterations = resources.map(({ resourceType, resourceName, configs }) => ({
        resourceType,
        resourceName,
        operations: replacementOperations(currentConfigs.of(resourceType, resourceName), configs),
      }));
      const localResults = validator.validate(context, alterations);
      const respond = (responses: ResourceResults) => context.respond({ throttleTimeMs: 0, responses });
      forwardAndRespond(resources, localResults, respond, (accepted, done) =>
        forwardAdminRequest(
          services,
          ApiKey.ALTER_CONFIGS,
          context,
          { ...request, resources: accepted },
          (errorCode, response) => done(errorCode, response?.responses),
        ),
      );
    },
  });
}

function incrementalAlterConfigsApi(
  services: AdminServices & LoggerServices,
  validator: AlterationValidator,
): ApiHandler {
  return api({
    apiKey: ApiKey.INCREMENTAL_ALTER_CONFIGS,
    minVersion: 0,
    maxVersion: 1,
    request: IncrementalAlterConfigsRequest,
    response: IncrementalAlterConfigsResponse,
    handle(context, request) {
      const { resources } = request;
      const alterations = resources.map(({ configs, ...resource }) => ({ ...resource, operations: configs }));
      const localResults = validator.validate(context, alterations);
      for (const [i, alteration] of alterations.entries())
        if (alteration.resourceType === ConfigResourceType.BROKER_LOGGER)
          localResults[i] ??= alterLogLevels(services, alteration, request.validateOnly) ?? SUCCESS;
      const respond = (responses: ResourceResults) => context.respond({ throttleTimeMs: 0, responses });
      forwardAndRespond(resources, localResults, respond, (accepted, done) =>
        forwardAdminRequest(
          services,
          ApiKey.INCREMENTAL_ALTER_CONFIGS,
          context,
          { ...request, resources: accepted },
          (errorCode, response) => done(errorCode, response?.responses),
        ),
      );
    },
  });
}

/** Validation that runs locally before a request is forwarded to the controller. */
class AlterationValidator {
  readonly #services: AdminServices;
  readonly #configs: DynamicBrokerConfigs | null;

  constructor(services: AdminServices, configs: DynamicBrokerConfigs | null) {
    this.#services = services;
    this.#configs = configs;
  }

  /** Returns a rejection for each alteration, or null for those to forward to the controller. */
  validate(context: RequestContext, alterations: readonly ConfigAlteration[]): LocalResult[] {
    const invalid = validateAlterations(alterations);
    return alterations.map((alteration, i) => {
      const rejection = invalid[i] ?? this.#authorize(context, alteration);
      const isBroker = alteration.resourceType === ConfigResourceType.BROKER;
      if (rejection !== null || !isBroker) return rejection;
      if (this.#configs === null)
        return context.connection.isForwarded === true ? null : this.#validateUncordoning(alteration);
      return this.#validateBrokerConfigs(this.#configs, alteration);
    });
  }

  /** Topic and group configs are authorized on the resource itself, all others on the cluster. */
  #authorize(context: RequestContext, { resourceType, resourceName }: ConfigAlteration): LocalResult {
    // As in Kafka, a controller's log levels require ClusterAction.
    const isControllerLogger = this.#configs === null && resourceType === ConfigResourceType.BROKER_LOGGER;
    const operation = isControllerLogger ? AclOperation.CLUSTER_ACTION : AclOperation.ALTER_CONFIGS;
    const isAuthorized = (type: number, name: string): boolean =>
      this.#services.authorizer.authorize(context, operation, type, name);
    const reject = (errorCode: ErrorCode): LocalResult => ({ errorCode, errorMessage: null });
    if (resourceType === ConfigResourceType.TOPIC)
      return isAuthorized(ResourceType.TOPIC, resourceName)
        ? null
        : reject(ErrorCode.TOPIC_AUTHORIZATION_FAILED);
    if (resourceType === ConfigResourceType.GROUP)
      return isAuthorized(ResourceType.GROUP, resourceName)
        ? null
        : reject(ErrorCode.GROUP_AUTHORIZATION_FAILED);
    return isAuthorized(ResourceType.CLUSTER, CLUSTER_RESOURCE)
      ? null
      : reject(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
  }

  /**
   * Only a broker can check directories against its `log.dirs`. A request sent directly to a controller may
   * therefore only remove entries, which lets an operator uncordon a broker that is down.
   */
  #validateUncordoning({ resourceType, resourceName, operations }: ConfigAlteration): LocalResult {
    const current = this.#services.metadataCache.image.configs.of(resourceType, resourceName);
    const proposed = applyOperations(resourceType, current, operations);
    if ('errorCode' in proposed) return proposed;
    const entriesOf = (text = ''): string[] =>
      text
        .split(',')
        .map((entry) => entry.trim())
        .filter((entry) => entry !== '');
    const cordoned = entriesOf(current.get(CORDONED_LOG_DIRS));
    if (entriesOf(proposed.get(CORDONED_LOG_DIRS)).every((entry) => cordoned.includes(entry))) return null;
    return {
      errorCode: ErrorCode.INVALID_CONFIG,
      errorMessage: `A controller can only remove entries from ${CORDONED_LOG_DIRS}; send the request to the broker.`,
    };
  }

  #validateBrokerConfigs(
    dynamic: DynamicBrokerConfigs,
    alteration: ConfigAlteration,
  ): ConfigAlterationError | null {
    const { resourceType, resourceName, operations } = alteration;
    const { nodeId } = dynamic.staticConfig;
    if (resourceName !== '' && resourceName !== String(nodeId)) {
      const errorMessage = `Unexpected broker id, expected ${nodeId}, but received ${resourceName}`;
      return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage };
    }
    const { configs } = this.#services.metadataCache.image;
    const clusterConfigs = configs.of(resourceType, '');
    const perBrokerConfigs = configs.of(resourceType, String(nodeId));
    const proposed = applyOperations(
      resourceType,
      resourceName === '' ? clusterConfigs : perBrokerConfigs,
      operations,
    );
    if ('errorCode' in proposed) return proposed;
    const scope = resourceName === '' ? 'all-brokers' : 'one-broker';
    const problem = dynamic.validateUpdate(scope, proposed, { clusterConfigs, perBrokerConfigs }, (next) =>
      nodeTls(dynamic.staticConfig).validate(next),
    );
    return problem === null ? null : { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: problem };
  }
}

/**
 * Responds for all resources of a request, using `forwardAccepted` for those that have no local result.
 */
function forwardAndRespond<R extends { readonly resourceType: number; readonly resourceName: string }>(
  resources: readonly R[],
  localResults: readonly LocalResult[],
  respond: (results: ResourceResults) => void,
  forwardAccepted: (
    accepted: R[],
    done: (errorCode: ErrorCode, results: ResourceResults | undefined) => void,
  ) => void,
): void {
  const accepted = resources.filter((_, i) => localResults[i] === null);
  if (accepted.length === 0) respond(merge(resources, localResults, ErrorCode.NONE, []));
  else {
    forwardAccepted(accepted, (errorCode, results) =>
      respond(merge(resources, localResults, errorCode, results)),
    );
  }
}

/** Combines the local results and the controller's results, in request order. */
function merge(
  resources: readonly { readonly resourceType: number; readonly resourceName: string }[],
  localResults: readonly LocalResult[],
  errorCode: ErrorCode,
  results: ResourceResults | undefined,
): ResourceResults {
  const keyOf = (type: number, name: string): string => `${type}:${name}`;
  const byKey = new Map(results?.map((result) => [keyOf(result.resourceType, result.resourceName), result]));
  return resources.map(({ resourceType, resourceName }, i) => {
    const local = localResults[i];
    if (local) return { ...local, resourceType, resourceName };
    // Used if forwarding failed or the controller's response omits the resource.
    const failure = results === undefined ? errorCode : ErrorCode.UNKNOWN_SERVER_ERROR;
    return (
      byKey.get(keyOf(resourceType, resourceName)) ?? {
        errorCode: failure,
        errorMessage: null,
        resourceType,
        resourceName,
      }
    );
  });
}
