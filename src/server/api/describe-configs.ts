/**
 * DescribeConfigs, versions 1–4: topics (2), this node and what is set for all brokers (4), client metrics
 * (16), groups (32).
 *
 * Omitted: loggers (8), which Odradek does not have.
 */
import { ErrorCode } from '../../base/errors.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { type BrokerConfigName, brokerConfigByName, brokerConfigNames } from '../../config/broker-configs.ts';
import {
  BrokerSynonyms,
  brokerConfigDefinition,
  ConfigSource,
  type ConfigSynonym,
} from '../../config/config-synonyms.ts';
import { readText, type ConfigDefinition, defaultOf } from '../../config/definition.ts';
import type { DynamicBrokerConfigs } from '../../config/dynamic-broker-configs.ts';
import { clientMetricsConfigs } from '../../config/tables/client-metrics.ts';
import { dynamicGroupConfigs, type GroupConfigDefinition } from '../../config/tables/group.ts';
import { type TopicConfigDefinition, topicConfigs } from '../../config/tables/topic.ts';
import { type TopicConfigName, topicConfigValue } from '../../config/topic-config.ts';
import type { ConfigType } from '../../config/values.ts';
import { ConfigResourceType } from '../../metadata/configurations-image.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { DescribeConfigsRequest, DescribeConfigsResponse } from '../../protocol/messages/describe-configs.ts';
import type { InputOf } from '../../protocol/schema.ts';
import { type ApiHandler, api } from '../dispatch.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../security/authorizer.ts';
import { isValidTopicName } from '../../metadata/topic-names.ts';
import type { RequestContext } from '../request-context.ts';
import type { AdminServices } from './admin-services.ts';

/** Types of configs as answers have them; of what nothing is known the type is not either. */
const UNKNOWN_TYPE = 0;
const TYPE_CODES: Readonly<Record<ConfigType, number>> = {
  BOOLEAN: 1,
  STRING: 2,
  INT: 3,
  SHORT: 4,
  LONG: 5,
  DOUBLE: 6,
  LIST: 7,
  CLASS: 8,
  PASSWORD: 9,
};

type Response = InputOf<typeof DescribeConfigsResponse>;
type Result = Response['results'][number];
type Entry = Result['configs'][number];
type Resource = DescribeConfigsRequest['resources'][number];

/** What describing works with. */
interface Services extends Pick<AdminServices, 'authorizer' | 'view'> {
  readonly nodeId: number;
}

/** The handler of DescribeConfigs. @param configs those of this node, broker or controller. */
export function describeConfigsApi(services: Services, configs: DynamicBrokerConfigs): ApiHandler {
  return api({
    apiKey: ApiKey.DESCRIBE_CONFIGS,
    minVersion: 1,
    maxVersion: 4,
    request: DescribeConfigsRequest,
    response: DescribeConfigsResponse,
    handle(context, request) {
      const description = new Description(services, configs, request);
      const results = request.resources.map((resource) =>
        isAllowed(services, context, resource)
          ? description.of(resource)
          : refuse(resource, unauthorizedCode(resource), null),
      );
      context.respond({ throttleTimeMs: 0, results });
    },
  });
}

/** Describes resources the way one request wants it. */
class Description {
  readonly #services: Services;
  readonly #request: DescribeConfigsRequest;
  /** The broker's configuration as it is in force. */
  readonly #config: BrokerConfig;
  readonly #synonyms: BrokerSynonyms;

  constructor(services: Services, dynamic: DynamicBrokerConfigs, request: DescribeConfigsRequest) {
    const { configs } = services.view.image;
    const common = configs.of(ConfigResourceType.BROKER, '');
    const own = configs.of(ConfigResourceType.BROKER, String(services.nodeId));
    this.#services = services;
    this.#request = request;
    this.#config = dynamic.inForce(common, own);
    this.#synonyms = new BrokerSynonyms(dynamic.atStart, common, own);
  }

  /** One resource's part of the answer. */
  of(resource: Resource): Result {
    switch (resource.resourceType) {
      case ConfigResourceType.TOPIC:
        return this.#topic(resource);
      case ConfigResourceType.BROKER:
        return resource.resourceName === '' ? this.#allBrokers(resource) : this.#broker(resource);
      case ConfigResourceType.CLIENT_METRICS:
        return this.#clientMetrics(resource);
      case ConfigResourceType.GROUP:
        return this.#group(resource);
      default:
        return refuse(
          resource,
          ErrorCode.INVALID_REQUEST,
          'Configs of this resource type cannot be described',
        );
    }
  }

  #topic(resource: Resource): Result {
    const { topics, configs } = this.#services.view.image;
    const { resourceName } = resource;
    if (!isValidTopicName(resourceName)) return refuse(resource, ErrorCode.INVALID_TOPIC_EXCEPTION, null);
    if (topics.byName(resourceName) === undefined) {
      return refuse(resource, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, null);
    }
    const overrides = new Map(configs.of(ConfigResourceType.TOPIC, resourceName));
    return this.#result(resource, Object.keys(topicConfigs), (name) => {
      const definition: TopicConfigDefinition = topicConfigs[name as TopicConfigName];
      if (definition.internal && !overrides.has(name)) return null;
      const value = topicConfigValue(this.#config, overrides, name as TopicConfigName).text;
      const [serverDefault] = definition.serverDefaults;
      const synonyms = serverDefault === undefined ? [] : this.#synonyms.of(serverDefault);
      if (overrides.has(name)) synonyms.unshift({ name, value, source: ConfigSource.TOPIC });
      return { name, value, definition, synonyms, readOnly: false };
    });
  }

  /** This broker: every config it has, with what is in force. */
  #broker(resource: Resource): Result {
    const { nodeId } = this.#services;
    if (resource.resourceName !== String(nodeId)) {
      const message = `Unexpected broker id, expected ${nodeId} or empty string, but received ${resource.resourceName}`;
      return refuse(resource, ErrorCode.INVALID_REQUEST, message);
    }
    const names = new Set([...brokerConfigNames(), ...this.#synonyms.names()]);
    return this.#result(resource, names, (name) => {
      const synonyms = this.#synonyms.of(name);
      const known = brokerConfigByName(name);
      const isTold = known !== undefined && !known.internal && known.updateMode !== 'dynamic-only';
      if (!isTold && !this.#synonyms.isSet(name)) return null;
      const hasValue = known !== undefined && known.updateMode !== 'dynamic-only';
      const value = hasValue ? this.#config.text(name as BrokerConfigName) : (synonyms[0]?.value ?? null);
      return { name, value, definition: brokerConfigDefinition(name), synonyms, readOnly: isReadOnly(name) };
    });
  }

  /** What is set for all brokers, without any defaults. */
  #allBrokers(resource: Resource): Result {
    const common = this.#services.view.image.configs.of(ConfigResourceType.BROKER, '');
    return this.#result(resource, [...common.keys()].sort(), (name) => {
      const synonyms = this.#synonyms
        .of(name)
        .filter(({ source }) => source === ConfigSource.DYNAMIC_DEFAULT_BROKER);
      const definition = brokerConfigDefinition(name);
      return { name, value: common.get(name) ?? null, definition, synonyms, readOnly: isReadOnly(name) };
    });
  }

  #clientMetrics(resource: Resource): Result {
    const { resourceType, resourceName } = resource;
    if (resourceName === '') {
      return refuse(
        resource,
        ErrorCode.INVALID_REQUEST,
        'Client metrics subscription name must not be empty',
      );
    }
    const own = this.#services.view.image.configs.of(resourceType, resourceName);
    return this.#result(resource, Object.keys(clientMetricsConfigs), (name) => {
      const definition: ConfigDefinition = clientMetricsConfigs[name as keyof typeof clientMetricsConfigs];
      const value = valueOf(definition, own.get(name));
      const synonyms = own.has(name) ? [{ name, value, source: ConfigSource.CLIENT_METRICS }] : [];
      return { name, value, definition, synonyms, readOnly: false };
    });
  }

  #group(resource: Resource): Result {
    const { resourceType, resourceName } = resource;
    if (resourceName === '') {
      return refuse(resource, ErrorCode.INVALID_REQUEST, 'Group name must not be empty');
    }
    const own = this.#services.view.image.configs.of(resourceType, resourceName);
    return this.#result(resource, Object.keys(dynamicGroupConfigs), (name) => {
      const definition: GroupConfigDefinition = dynamicGroupConfigs[name as keyof typeof dynamicGroupConfigs];
      const { serverDefault } = definition;
      const text = own.get(name) ?? (serverDefault === null ? null : this.#config.text(serverDefault));
      const value = valueOf(definition, text ?? undefined);
      const source = own.has(name) ? ConfigSource.GROUP : ConfigSource.DEFAULT;
      return { name, value, definition, synonyms: [{ name, value, source }], readOnly: false };
    });
  }

  /** The answer for a resource: those of its configs that are asked for, all where none are named. */
  #result(
    resource: Resource,
    names: Iterable<string>,
    describe: (name: string) => DescribedConfig | null,
  ): Result {
    const { configurationKeys: keys } = resource;
    const wanted = keys === null || keys.length === 0 ? null : new Set(keys);
    const configs: Entry[] = [];
    for (const name of names) {
      const config = wanted === null || wanted.has(name) ? describe(name) : null;
      if (config !== null) configs.push(this.#entry(config));
    }
    return { errorCode: ErrorCode.NONE, errorMessage: null, ...identity(resource), configs };
  }

  /** What nothing is known of may be a secret. */
  #entry({ name, value, definition, synonyms, readOnly }: DescribedConfig): Entry {
    const isSensitive = definition === undefined || definition.type === 'PASSWORD';
    const { includeSynonyms, includeDocumentation } = this.#request;
    return {
      name,
      value: isSensitive ? null : value,
      readOnly,
      configSource: synonyms[0]?.source ?? ConfigSource.DEFAULT,
      isSensitive,
      synonyms: includeSynonyms ? synonyms : [],
      configType: definition === undefined ? UNKNOWN_TYPE : TYPE_CODES[definition.type],
      documentation: includeDocumentation ? (definition?.doc ?? null) : null,
    };
  }
}

/** A config before the request's wishes. */
interface DescribedConfig {
  readonly name: string;
  readonly value: string | null;
  readonly definition: ConfigDefinition | undefined;
  /** Where a value comes from, the one in force first. */
  readonly synonyms: readonly ConfigSynonym[];
  readonly readOnly: boolean;
}

/** True for what cannot be set while the broker runs, as far as Kafka's tools are told. */
function isReadOnly(name: string): boolean {
  const mode = brokerConfigByName(name)?.updateMode ?? 'read-only';
  return mode === 'read-only' || mode === 'dynamic-only';
}

/** A text in Kafka's spelling, or the default. */
function valueOf(definition: ConfigDefinition, text: string | undefined): string | null {
  const typed = text === undefined ? null : readText(definition, text).typed;
  return (typed ?? defaultOf(definition))?.text ?? null;
}

function isAllowed({ authorizer }: Services, context: RequestContext, resource: Resource): boolean {
  const { resourceType, resourceName } = resource;
  const operation = AclOperation.DESCRIBE_CONFIGS;
  if (resourceType === ConfigResourceType.TOPIC) {
    return authorizer.authorize(context, operation, ResourceType.TOPIC, resourceName);
  }
  if (resourceType === ConfigResourceType.GROUP) {
    return authorizer.authorize(context, operation, ResourceType.GROUP, resourceName);
  }
  return authorizer.authorize(context, operation, ResourceType.CLUSTER, CLUSTER_RESOURCE);
}

function unauthorizedCode({ resourceType }: Resource): ErrorCode {
  if (resourceType === ConfigResourceType.TOPIC) return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  if (resourceType === ConfigResourceType.GROUP) return ErrorCode.GROUP_AUTHORIZATION_FAILED;
  return ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
}

function refuse(resource: Resource, errorCode: ErrorCode, errorMessage: string | null): Result {
  return { errorCode, errorMessage, ...identity(resource), configs: [] };
}

function identity({ resourceType, resourceName }: Resource) {
  return { resourceType, resourceName };
}
