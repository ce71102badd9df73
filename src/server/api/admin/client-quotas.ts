/**
 * DescribeClientQuotas and AlterClientQuotas, versions 0–1 (KIP-546). DescribeClientQuotas is served from the
 * local metadata; changes are forwarded to the active controller.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { isHost } from '../../../metadata/cluster/host-names.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import { clientQuotaKey } from '../../../metadata/record-table.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from '../../../protocol/messages/alter-client-quotas.ts';
import {
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
} from '../../../protocol/messages/describe-client-quotas.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import type { RequestContext } from '../../request-context.ts';
import type { AdminServices } from './admin-services.ts';
import { forwardAdminRequest } from './admin-forwarding.ts';

const MatchType = { EXACT: 0, DEFAULT: 1, ANY: 2 } as const;

type Response = InputOf<typeof DescribeClientQuotasResponse>;
type Alteration = AlterClientQuotasRequest['entries'][number];
type AlterResults = InputOf<typeof AlterClientQuotasResponse>['entries'];
type Entry = NonNullable<Response['entries']>[number];

export function clientQuotaApis(services: AdminServices): ApiHandler[] {
  return [describeApi(services), alterApi(services)];
}

function describeApi({ authorizer, metadataCache }: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.DESCRIBE_CLIENT_QUOTAS,
    minVersion: 0,
    maxVersion: 1,
    request: DescribeClientQuotasRequest,
    response: DescribeClientQuotasResponse,
    handle(context, request) {
      const reject = (errorCode: ErrorCode, errorMessage: string | null = null) =>
        context.respond({ throttleTimeMs: 0, errorCode, errorMessage, entries: null });
      const { DESCRIBE_CONFIGS } = AclOperation;
      if (!authorizer.authorize(context, DESCRIBE_CONFIGS, ResourceType.CLUSTER, CLUSTER_RESOURCE))
        return reject(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
      const filter = parseFilter(request);
      if ('errorCode' in filter) return reject(filter.errorCode, filter.errorMessage);
      return context.respond({
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        errorMessage: null,
        entries: matchingEntries(metadataCache.image, filter),
      });
    },
  });
}

function alterApi(services: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.ALTER_CLIENT_QUOTAS,
    minVersion: 0,
    maxVersion: 1,
    request: AlterClientQuotasRequest,
    response: AlterClientQuotasResponse,
    handle(context, request) {
      const failures = (entries: readonly Alteration[], errorCode: ErrorCode) =>
        entries.map(({ entity }) => ({ errorCode, errorMessage: null, entity }));
      const respond = (entries: AlterResults) => context.respond({ throttleTimeMs: 0, entries });
      const { ALTER_CONFIGS } = AclOperation;
      if (!services.authorizer.authorize(context, ALTER_CONFIGS, ResourceType.CLUSTER, CLUSTER_RESOURCE))
        return respond(failures(request.entries, ErrorCode.CLUSTER_AUTHORIZATION_FAILED));
      return rejectUnresolvable(services, context, request.entries, (entries, rejections) =>
        forwardAdminRequest(
          services,
          ApiKey.ALTER_CLIENT_QUOTAS,
          context,
          { ...request, entries },
          (errorCode, response) =>
            respond([...(response?.entries ?? failures(entries, errorCode)), ...rejections]),
        ),
      );
    },
  });
}

/**
 * Rejects entries that set a quota for an unresolvable host; this happens here because the controller does no
 * I/O. Hosts that appear only in removals are not looked up, since they may no longer exist. Lookups run one
 * at a time.
 */
function rejectUnresolvable(
  { network }: AdminServices,
  context: RequestContext,
  entries: readonly Alteration[],
  done: (valid: Alteration[], rejections: AlterResults) => void,
): void {
  const settingEntries = entries.filter(({ ops }) => ops.some(({ remove }) => !remove));
  const pending = [...new Set(settingEntries.flatMap((entry) => hostOf(entry) ?? []))];
  const rejections = new Map<string | undefined, AlterResults[number]>();
  const resolveNext = (): void => {
    const host = pending.pop();
    if (host === undefined)
      return done(
        entries.filter((entry) => !rejections.has(hostOf(entry))),
        [...rejections.values()],
      );
    return network.resolveHost(host, (address) => {
      const entity = [{ entityType: 'ip', entityName: host }];
      const rejection = { ...invalid(`${host} is not a valid IP or resolvable host.`), entity };
      if (address === null) rejections.set(host, rejection);
      if (!context.cancelled) context.guard(resolveNext);
    });
  };
  resolveNext();
}

/** Returns the host of a well-formed `ip` entity. */
function hostOf({ entity }: Alteration): string | undefined {
  const [component] = entity;
  if (entity.length !== 1 || component?.entityType !== 'ip' || component.entityName === null)
    return undefined;
  return isHost(component.entityName) ? component.entityName : undefined;
}

interface Filter {
  /** The name to match for each entity type. Null matches the default entity and undefined matches any. */
  readonly namesByType: ReadonlyMap<string, string | null | undefined>;
  /** Whether to exclude entities that have additional types. */
  readonly strict: boolean;
}

/** Parses the request's filter, or returns the reason it is invalid. */
function parseFilter({ components, strict }: DescribeClientQuotasRequest): Filter | Rejection {
  const namesByType = new Map<string, string | null | undefined>();
  for (const { entityType, matchType, match } of components) {
    if (entityType === '') return invalid('Invalid empty entity type.');
    if (namesByType.has(entityType))
      return invalid(`Entity type ${entityType} cannot appear more than once in the filter.`);
    if (!['user', 'client-id', 'ip'].includes(entityType))
      return {
        errorCode: ErrorCode.UNSUPPORTED_VERSION,
        errorMessage: `Unsupported entity type ${entityType}`,
      };
    if (matchType === MatchType.EXACT) {
      if (match === null) return invalid('An exact match requires an entity name.');
      namesByType.set(entityType, match);
    } else if (matchType === MatchType.DEFAULT || matchType === MatchType.ANY) {
      if (match !== null)
        return invalid(`Match type ${matchType} does not take an entity name, but ${match} was specified.`);
      namesByType.set(entityType, matchType === MatchType.ANY ? undefined : null);
    } else return invalid(`Unknown match type ${matchType}`);
  }
  if (namesByType.has('ip') && namesByType.size > 1)
    return invalid('An IP filter component should not be used with a user or client-id filter component.');
  return { namesByType, strict };
}

interface Rejection {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;
}

function invalid(errorMessage: string): Rejection {
  return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage };
}

function matchingEntries({ clientQuotas }: MetadataImage, { namesByType, strict }: Filter): Entry[] {
  const entries = new Map<string, { entity: Entry['entity']; values: Entry['values'][number][] }>();
  for (const { value: record } of clientQuotas.records.values()) {
    const { entity, key, value } = record;
    if (strict && entity.length !== namesByType.size) continue;
    const isMatch = [...namesByType].every(([type, name]) => {
      const component = entity.find(({ entityType }) => entityType === type);
      return component !== undefined && (name === undefined || component.entityName === name);
    });
    if (!isMatch) continue;
    // With an empty quota key, this identifies the entity alone.
    const id = clientQuotaKey({ entity, key: '' });
    const entry = entries.get(id);
    if (entry === undefined) entries.set(id, { entity, values: [{ key, value }] });
    else entry.values.push({ key, value });
  }
  return [...entries.values()];
}
