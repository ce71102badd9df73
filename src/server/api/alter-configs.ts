/**
 * AlterConfigs, versions 0–2, and IncrementalAlterConfigs, versions 0–1. The active controller applies the
 * changes, but only a broker can validate its own configs, so it rejects invalid resources and forwards the
 * rest.
 * Not supported: broker loggers (resource type 8).
 */
import { ErrorCode } from '../../base/errors.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import type { DynamicBrokerConfigs } from '../../config/dynamic-broker-configs.ts';
import {
  alterationRefusals,
  applyOperations,
  type ConfigAlteration,
  type ConfigRefusal,
  replacement,
} from '../../metadata/config-alterations.ts';
import { ConfigResourceType } from '../../metadata/configurations-image.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { AlterConfigsRequest, AlterConfigsResponse } from '../../protocol/messages/alter-configs.ts';
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../protocol/messages/incremental-alter-configs.ts';
import { type ApiHandler, api } from '../dispatch.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../security/authorizer.ts';
import { nodeTls } from '../../security/tls/node-tls.ts';
import type { RequestContext } from '../request-context.ts';
import type { AdminServices } from './admin-services.ts';
import { passOn } from './forwarded.ts';

type Answers = ControllerApis[typeof ApiKey.INCREMENTAL_ALTER_CONFIGS]['response']['responses'];
/** The error for a resource that this node rejects, or null if the resource is accepted. */
type Refusal = { readonly errorCode: ErrorCode; readonly errorMessage: string | null } | null;

/**
 * @param configs this broker's dynamic configs. Null on a controller, which skips the broker-specific
 * validation.
 */
export function alterConfigsApis(
  services: AdminServices,
  configs: DynamicBrokerConfigs | null,
): ApiHandler[] {
  const checks = new AlterationChecks(services, configs);
  return [alterConfigsApi(services, checks), incrementalAlterConfigsApi(services, checks)];
}

function alterConfigsApi(services: AdminServices, checks: AlterationChecks): ApiHandler {
  return api({
    apiKey: ApiKey.ALTER_CONFIGS,
    minVersion: 0,
    maxVersion: 2,
    request: AlterConfigsRequest,
    response: AlterConfigsResponse,
    handle(context, request) {
      const { resources } = request;
      const present = services.view.image.configs;
      const alterations = resources.map(({ resourceType, resourceName, configs }) => ({
        resourceType,
        resourceName,
        operations: replacement(present.of(resourceType, resourceName), configs),
      }));
      const refusals = checks.refusals(context, alterations);
      const respond = (responses: Answers) => context.respond({ throttleTimeMs: 0, responses });
      answerAll(resources, refusals, respond, (rest, done) =>
        passOn(
          services,
          ApiKey.ALTER_CONFIGS,
          context,
          { ...request, resources: rest },
          (errorCode, response) => done(errorCode, response?.responses),
        ),
      );
    },
  });
}

function incrementalAlterConfigsApi(services: AdminServices, checks: AlterationChecks): ApiHandler {
  return api({
    apiKey: ApiKey.INCREMENTAL_ALTER_CONFIGS,
    minVersion: 0,
    maxVersion: 1,
    request: IncrementalAlterConfigsRequest,
    response: IncrementalAlterConfigsResponse,
    handle(context, request) {
      const { resources } = request;
      const alterations = resources.map(({ configs, ...resource }) => ({ ...resource, operations: configs }));
      const refusals = checks.refusals(context, alterations);
      const respond = (responses: Answers) => context.respond({ throttleTimeMs: 0, responses });
      answerAll(resources, refusals, respond, (rest, done) =>
        passOn(
          services,
          ApiKey.INCREMENTAL_ALTER_CONFIGS,
          context,
          { ...request, resources: rest },
          (errorCode, response) => done(errorCode, response?.responses),
        ),
      );
    },
  });
}

/** Validation that runs locally before a request is forwarded to the controller. */
class AlterationChecks {
  readonly #services: AdminServices;
  readonly #configs: DynamicBrokerConfigs | null;

  constructor(services: AdminServices, configs: DynamicBrokerConfigs | null) {
    this.#services = services;
    this.#configs = configs;
  }

  /** Returns a rejection for each alteration, or null for those to forward to the controller. */
  refusals(context: RequestContext, alterations: readonly ConfigAlteration[]): Refusal[] {
    const invalid = alterationRefusals(alterations);
    return alterations.map((alteration, i) => {
      const refusal = invalid[i] ?? this.#accessRefusal(context, alteration);
      const isBroker = alteration.resourceType === ConfigResourceType.BROKER;
      if (refusal !== null || !isBroker || this.#configs === null) return refusal;
      return this.#brokerRefusal(this.#configs, alteration);
    });
  }

  /** Topic and group configs are authorized on the resource itself, all others on the cluster. */
  #accessRefusal(context: RequestContext, { resourceType, resourceName }: ConfigAlteration): Refusal {
    const may = (type: number, name: string): boolean =>
      this.#services.authorizer.authorize(context, AclOperation.ALTER_CONFIGS, type, name);
    const refuse = (errorCode: ErrorCode): Refusal => ({ errorCode, errorMessage: null });
    if (resourceType === ConfigResourceType.TOPIC)
      return may(ResourceType.TOPIC, resourceName) ? null : refuse(ErrorCode.TOPIC_AUTHORIZATION_FAILED);
    if (resourceType === ConfigResourceType.GROUP)
      return may(ResourceType.GROUP, resourceName) ? null : refuse(ErrorCode.GROUP_AUTHORIZATION_FAILED);
    return may(ResourceType.CLUSTER, CLUSTER_RESOURCE)
      ? null
      : refuse(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
  }

  #brokerRefusal(dynamic: DynamicBrokerConfigs, alteration: ConfigAlteration): ConfigRefusal | null {
    const { resourceType, resourceName, operations } = alteration;
    const { nodeId } = dynamic.atStart;
    if (resourceName !== '' && resourceName !== String(nodeId)) {
      const errorMessage = `Unexpected broker id, expected ${nodeId}, but received ${resourceName}`;
      return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage };
    }
    const { configs } = this.#services.view.image;
    const common = configs.of(resourceType, '');
    const own = configs.of(resourceType, String(nodeId));
    const proposed = applyOperations(resourceType, resourceName === '' ? common : own, operations);
    if ('errorCode' in proposed) return proposed;
    const scope = resourceName === '' ? 'all-brokers' : 'one-broker';
    const problem = dynamic.problem(scope, proposed, { common, own }, (next) =>
      nodeTls(dynamic.atStart).validate(next),
    );
    return problem === null ? null : { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: problem };
  }
}

/**
 * Responds for all resources of a request, using `forwardAccepted` for those that were not rejected locally.
 */
function answerAll<R extends { readonly resourceType: number; readonly resourceName: string }>(
  resources: readonly R[],
  refusals: readonly Refusal[],
  respond: (answers: Answers) => void,
  passRest: (rest: R[], done: (errorCode: ErrorCode, answers: Answers | undefined) => void) => void,
): void {
  const rest = resources.filter((_, i) => refusals[i] === null);
  if (rest.length === 0) respond(merge(resources, refusals, ErrorCode.NONE, []));
  else {
    passRest(rest, (errorCode, answers) => respond(merge(resources, refusals, errorCode, answers)));
  }
}

/** Combines the local rejections and the controller's results, in request order. */
function merge(
  resources: readonly { readonly resourceType: number; readonly resourceName: string }[],
  refusals: readonly Refusal[],
  errorCode: ErrorCode,
  answers: Answers | undefined,
): Answers {
  const keyOf = (type: number, name: string): string => `${type}:${name}`;
  const byKey = new Map(answers?.map((answer) => [keyOf(answer.resourceType, answer.resourceName), answer]));
  return resources.map(({ resourceType, resourceName }, i) => {
    const refusal = refusals[i];
    if (refusal) return { ...refusal, resourceType, resourceName };
    const failure = answers === undefined ? errorCode : ErrorCode.UNKNOWN_SERVER_ERROR;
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
