import {
  alterClientQuotas,
  describeClientQuotas,
  type QuotaEntity as KafkaEntity,
} from '../../../client/admin/client-quotas.ts';
import { quotaProblems } from '../../../security/unmatchable.ts';
import { ApiError } from '../../http/api-error.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { onCluster } from '../authorize.ts';
import { Empty, ForceQuery } from '../common.ts';
import { refuseUnlessForced } from '../force.ts';
import { awaitPropagation } from '../propagation.ts';
import { AlterQuotasRequest, type EntityQuotas, type QuotaEntity, QuotaList } from './model.ts';

const tag = 'Quotas';
/** The API's field for each of Kafka's entity types. */
const ENTITY_FIELDS = [
  ['user', 'user'],
  ['client-id', 'clientId'],
  ['ip', 'ip'],
] as const;

export const QUOTA_ROUTES: readonly Route[] = [
  jsonRoute({
    id: 'listQuotas',
    method: 'GET',
    path: '/quotas',
    tag,
    summary: 'List the quotas of users, client IDs and IP addresses',
    response: QuotaList,
    async handle({ caller }) {
      const described = await describeClientQuotas(caller.admin, {});
      const entities = described.map(({ entity, quotas }) => ({ entity: fromKafkaEntity(entity), quotas }));
      return { entities: entities.sort(compareEntities) };
    },
  }),
  jsonRoute({
    id: 'alterQuotas',
    method: 'PATCH',
    path: '/quotas',
    tag,
    summary: 'Set or remove the quotas of one entity',
    query: ForceQuery,
    body: AlterQuotasRequest,
    authorize: onCluster('ALTER_CONFIGS'),
    response: Empty,
    async handle({ caller, query, body: { entity: requested, quotas } }) {
      const entity = toKafkaEntity(requested);
      if (Object.values(quotas).some((value) => value !== null))
        refuseUnlessForced(quotaProblems(entity), query);
      await alterClientQuotas(caller.admin, entity, quotas);
      await awaitPropagation(caller, async () => {
        const [current] = await describeClientQuotas(caller.admin, entity, { strict: true });
        return Object.entries(quotas).every(([name, value]) => (current?.quotas[name] ?? null) === value);
      });
      return {};
    },
  }),
];

function toKafkaEntity(entity: QuotaEntity): KafkaEntity {
  const components = ENTITY_FIELDS.flatMap(([type, field]) => {
    const name = entity[field];
    return name === undefined ? [] : [[type, name] as const];
  });
  if (components.length === 0 || (entity.ip !== undefined && components.length > 1))
    throw new ApiError(400, 'INVALID_REQUEST', 'entity must have user, clientId or both, or only ip');
  return Object.fromEntries(components);
}

function fromKafkaEntity(entity: KafkaEntity): QuotaEntity {
  const fields = ENTITY_FIELDS.filter(([type]) => type in entity);
  return Object.fromEntries(fields.map(([type, field]) => [field, entity[type]]));
}

/** Orders by user, client ID and IP address. For each, names come first, then the default, then no value. */
function compareEntities({ entity: a }: EntityQuotas, { entity: b }: EntityQuotas): number {
  const sortKey = (name: string | null | undefined): string =>
    name === undefined ? '2' : name === null ? '1' : `0${name}`;
  for (const [, field] of ENTITY_FIELDS)
    if (a[field] !== b[field]) return sortKey(a[field]) < sortKey(b[field]) ? -1 : 1;
  return 0;
}
