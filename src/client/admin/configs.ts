import { ErrorCode } from '../../base/errors.ts';
import { DescribeConfigsRequest, DescribeConfigsResponse } from '../../protocol/messages/describe-configs.ts';
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../protocol/messages/incremental-alter-configs.ts';
import {
  ListConfigResourcesRequest,
  ListConfigResourcesResponse,
} from '../../protocol/messages/list-config-resources.ts';
import type { Admin } from './admin.ts';
import { defineCall } from '../apis.ts';
import { responseError, ClientError } from '../client-error.ts';

const DESCRIBE_CONFIGS = defineCall(DescribeConfigsRequest, DescribeConfigsResponse);
export const ALTER_CONFIGS = defineCall(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse);
const LIST_CONFIG_RESOURCES = defineCall(ListConfigResourcesRequest, ListConfigResourcesResponse);

/** Config resource types (KIP-133, KIP-714, KIP-1043). */
export const ResourceType = { TOPIC: 2, BROKER: 4, BROKER_LOGGER: 8, CLIENT_METRICS: 16, GROUP: 32 } as const;

/**
 * A topic, a broker (the empty name means the cluster-wide default), a broker's loggers, a client metrics
 * subscription or a group.
 */
export interface ConfigResource {
  readonly type: number;
  readonly name: string;
}

/** The value of a config in one source. */
export interface ConfigSynonym {
  readonly name: string;
  /** Null if the config is sensitive. */
  readonly value: string | null;
  /** The DescribeConfigs source code. */
  readonly source: number;
}

/** A config and its effective value. */
export interface DescribedConfig extends ConfigSynonym {
  readonly isSensitive: boolean;
  readonly isReadOnly: boolean;
  /** The value in every source that defines it, in order of precedence. */
  readonly synonyms: readonly ConfigSynonym[];
}

export interface ResourceConfigs extends ConfigResource {
  readonly configs: readonly DescribedConfig[];
  /** Null on success. */
  readonly error: ClientError | null;
}

/** IncrementalAlterConfigs operations (KIP-339). */
export const ConfigOperation = { SET: 0, DELETE: 1, APPEND: 2, SUBTRACT: 3 } as const;

export interface ConfigChange {
  readonly name: string;
  /** A `ConfigOperation` value. */
  readonly operation: number;
  /** Null for `DELETE`. */
  readonly value: string | null;
}

export interface ResourceChanges extends ConfigResource {
  readonly changes: readonly ConfigChange[];
}

export interface AlterConfigsResult extends ConfigResource {
  /** Null on success. */
  readonly error: ClientError | null;
}

/**
 * Returns the configs of each resource, in input order.
 * @param names the configs to describe, or null for all.
 * @param brokerId the broker to query, whose defaults the topics inherit.
 * @throws ClientError if a broker does not respond.
 */
export async function describeConfigs(
  admin: Admin,
  resources: readonly ConfigResource[],
  names: readonly string[] | null = null,
  brokerId?: number,
): Promise<ResourceConfigs[]> {
  return await sendByTarget(resources, async (target, group) => {
    const request = {
      resources: group.map(({ type, name }) => ({
        resourceType: type,
        resourceName: name,
        configurationKeys: names,
      })),
      includeSynonyms: true,
    };
    const { results } = await admin.request(DESCRIBE_CONFIGS, () => request, brokerId ?? target);
    return group.map((resource) => {
      const operation = `describe configs of ${formatResource(resource)}`;
      const { errorCode, errorMessage, configs } = findResult(operation, resource, results);
      return {
        ...resource,
        configs: configs.map((config) => ({
          name: config.name,
          value: config.isSensitive ? null : config.value,
          source: config.configSource,
          isSensitive: config.isSensitive,
          isReadOnly: config.readOnly,
          synonyms: config.synonyms.map(({ name, value, source }) => ({ name, value, source })),
        })),
        error: errorCode === ErrorCode.NONE ? null : responseError(operation, errorCode, errorMessage),
      };
    });
  });
}

/**
 * Applies the same changes to several resources, atomically per resource. Returns the results in input order.
 * @throws ClientError if a broker does not respond.
 */
export async function alterConfigs(
  admin: Admin,
  resources: readonly ConfigResource[],
  changes: readonly ConfigChange[],
  options: { readonly validateOnly?: boolean } = {},
): Promise<AlterConfigsResult[]> {
  return await alterConfigsPerResource(
    admin,
    resources.map((resource) => ({ ...resource, changes })),
    options,
  );
}

/** Like `alterConfigs`, but with separate changes for each resource. */
export async function alterConfigsPerResource(
  admin: Admin,
  resources: readonly ResourceChanges[],
  options: { readonly validateOnly?: boolean } = {},
): Promise<AlterConfigsResult[]> {
  return await sendByTarget(resources, async (target, group) => {
    const request = {
      resources: group.map(({ type, name, changes }) => ({
        resourceType: type,
        resourceName: name,
        configs: changes.map((change) => ({
          name: change.name,
          configOperation: change.operation,
          value: change.value,
        })),
      })),
      validateOnly: options.validateOnly ?? false,
    };
    const { responses } = await admin.request(ALTER_CONFIGS, () => request, target);
    return group.map((resource) => {
      const operation = `alter configs of ${formatResource(resource)}`;
      const { errorCode, errorMessage } = findResult(operation, resource, responses);
      const error = errorCode === ErrorCode.NONE ? null : responseError(operation, errorCode, errorMessage);
      return { type: resource.type, name: resource.name, error };
    });
  });
}

/**
 * Returns the names of the config resources of a type (KIP-1142).
 * @throws ClientError with reason `VERSION_UNSUPPORTED` if the broker lacks the API.
 */
export async function listConfigResources(admin: Admin, type: number): Promise<string[]> {
  // Version 0 has no type filter and lists only client metrics subscriptions.
  const buildRequest = (version: number) => ({ resourceTypes: version === 0 ? [] : [type] });
  const response = await admin.request(LIST_CONFIG_RESOURCES, buildRequest);
  if (response.errorCode !== ErrorCode.NONE) throw responseError('list config resources', response.errorCode);
  const { configResources } = response;
  return configResources
    .filter((resource) => resource.resourceType === type)
    .map((resource) => resource.resourceName);
}

/** Formats a resource for messages, such as `topic orders`. */
export function formatResource({ type, name }: ConfigResource): string {
  if (type === ResourceType.TOPIC) return `topic ${name}`;
  if (type === ResourceType.BROKER_LOGGER) return `the loggers of broker ${name}`;
  if (type === ResourceType.GROUP) return `group ${name}`;
  if (type === ResourceType.CLIENT_METRICS) return `client metrics subscription ${name}`;
  return name === '' ? 'all brokers' : `broker ${name}`;
}

/**
 * Groups resources by destination and calls `send` for each group. Per-broker resources must go to that
 * broker; the rest can go to any broker. Returns the results in input order.
 */
async function sendByTarget<R extends ConfigResource, T>(
  resources: readonly R[],
  send: (target: number | 'any', group: readonly R[]) => Promise<T[]>,
): Promise<T[]> {
  const groups = Map.groupBy(resources, ({ type, name }) =>
    (type === ResourceType.BROKER && name !== '') || type === ResourceType.BROKER_LOGGER
      ? Number(name)
      : 'any',
  );
  const resultsByResource = new Map<ConfigResource, T>();
  for (const [target, group] of groups) {
    const results = await send(target, group);
    for (const [i, result] of results.entries()) resultsByResource.set(group[i] as ConfigResource, result);
  }
  return resources.map((resource) => resultsByResource.get(resource) as T);
}

function findResult<T extends { readonly resourceType: number; readonly resourceName: string }>(
  operation: string,
  { type, name }: ConfigResource,
  results: readonly T[],
): T {
  const found = results.find((result) => result.resourceType === type && result.resourceName === name);
  if (found !== undefined) return found;
  throw new ClientError('MALFORMED_RESPONSE', `${operation}: the resource is missing from the response`);
}
