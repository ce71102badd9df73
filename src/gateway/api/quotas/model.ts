import { z } from 'zod';

const EntityName = z.string().max(32_767).nullable().optional();

export const QuotaEntity = z
  .strictObject({ user: EntityName, clientId: EntityName, ip: EntityName })
  .describe('A user, a client ID, both, or an IP address. Null selects the default entity of that type.');
export type QuotaEntity = z.infer<typeof QuotaEntity>;

export const QuotaName = z.enum([
  'producer_byte_rate',
  'consumer_byte_rate',
  'request_percentage',
  'controller_mutation_rate',
  'connection_creation_rate',
]);
export type QuotaName = z.infer<typeof QuotaName>;

export const EntityQuotas = z.object({
  entity: QuotaEntity,
  quotas: z.record(z.string(), z.number()).describe('Limits by quota name. Each applies per broker.'),
});
export type EntityQuotas = z.infer<typeof EntityQuotas>;

export const QuotaList = z.object({ entities: z.array(EntityQuotas) });
export type QuotaList = z.infer<typeof QuotaList>;

export const AlterQuotasRequest = z.strictObject({
  entity: QuotaEntity,
  quotas: z
    .partialRecord(QuotaName, z.number().positive().nullable())
    .describe('Null removes a quota, and omitted quotas keep their values'),
});
export type AlterQuotasRequest = z.infer<typeof AlterQuotasRequest>;
