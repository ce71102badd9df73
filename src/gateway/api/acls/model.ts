import { z } from 'zod';

export const MAX_ACLS_PER_REQUEST = 1_000;
export const MAX_LISTED_ACLS = 10_000;

/** The Kafka protocol limits a string to 32,767 bytes. */
const Name = z.string().min(1).max(32_767);

export const AclResourceType = z.enum([
  'TOPIC',
  'GROUP',
  'CLUSTER',
  'TRANSACTIONAL_ID',
  'DELEGATION_TOKEN',
  'USER',
]);
export type AclResourceType = z.infer<typeof AclResourceType>;

export const AclOperation = z.enum([
  'ALL',
  'READ',
  'WRITE',
  'CREATE',
  'DELETE',
  'ALTER',
  'DESCRIBE',
  'CLUSTER_ACTION',
  'DESCRIBE_CONFIGS',
  'ALTER_CONFIGS',
  'IDEMPOTENT_WRITE',
  'CREATE_TOKENS',
  'DESCRIBE_TOKENS',
  'TWO_PHASE_COMMIT',
]);
export type AclOperation = z.infer<typeof AclOperation>;

export const Acl = z.strictObject({
  principal: Name.describe('For example User:alice, or User:* for all users'),
  host: Name.describe('An IP address, a CIDR block, or * for all hosts'),
  permission: z.enum(['ALLOW', 'DENY']),
  operation: AclOperation,
  resourceType: AclResourceType,
  resourceName: Name.describe('* for all resources of the type. The name of the cluster is kafka-cluster.'),
  patternType: z.enum(['LITERAL', 'PREFIXED']),
});
export type Acl = z.infer<typeof Acl>;

/** A newer cluster may have operations and resource types that have no name here. */
export const ListedAcl = Acl.extend({
  operation: z.string().describe('The name of the operation, or its protocol code if it is unknown'),
  resourceType: z.string().describe('The name of the resource type, or its protocol code if it is unknown'),
});
export type ListedAcl = z.infer<typeof ListedAcl>;

export const AclFilter = Acl.extend({
  patternType: z
    .enum(['LITERAL', 'PREFIXED', 'MATCH'])
    .describe('MATCH selects every ACL that applies to resourceName, including prefixes and *'),
}).partial();
export type AclFilter = z.infer<typeof AclFilter>;

export const AclsQuery = AclFilter.extend({
  principal: Acl.shape.principal.regex(/:/, 'expected a principal such as User:alice').optional(),
  effective: z
    .stringbool()
    .default(false)
    .describe(
      'Includes the ACLs that apply through a wildcard, a prefix or a CIDR block, such as those of User:*',
    ),
  search: z.string().max(1_000).optional().describe('Part of the principal or resource name, in any case'),
  limit: z.coerce.number().int().min(1).max(MAX_LISTED_ACLS).default(MAX_LISTED_ACLS),
});

export const AclList = z.object({
  acls: z.array(ListedAcl).describe('Sorted by principal, resource and operation'),
  total: z.number().describe('The number of matches, including those beyond the limit'),
});
export type AclList = z.infer<typeof AclList>;

export const CreateAclsRequest = z.strictObject({ acls: z.array(Acl).min(1).max(MAX_ACLS_PER_REQUEST) });
export type CreateAclsRequest = z.infer<typeof CreateAclsRequest>;

export const Permission = z.object({
  operation: AclOperation.extract([
    'READ',
    'WRITE',
    'CREATE',
    'DELETE',
    'ALTER',
    'DESCRIBE',
    'DESCRIBE_CONFIGS',
    'ALTER_CONFIGS',
  ]),
  resourceType: z
    .enum(['TOPIC', 'GROUP', 'CLUSTER', 'TRANSACTIONAL_ID', 'SUBJECT'])
    .describe("A schema registry subject is governed by its topic's ACLs"),
  resourceName: z
    .string()
    .max(8_000)
    .optional()
    .describe('Omitted for the cluster and for the entire registry'),
});
export type Permission = z.infer<typeof Permission>;

export const PermissionCheck = z.object({
  isAllowed: z.boolean().nullable().describe('Null if the cluster does not reveal it'),
  description: z.string().describe('The permission, such as "Write on topic orders"'),
});
export type PermissionCheck = z.infer<typeof PermissionCheck>;

const PropertyValue = z
  .string()
  .max(1_000)
  .regex(/^[^\r\n]+$/, 'expected one line of text');

export const ClientConfigQuery = z.object({
  principal: PropertyValue.describe('For example User:alice'),
  groupId: PropertyValue.optional(),
  transactionalId: PropertyValue.optional(),
});
export type ClientConfigQuery = z.infer<typeof ClientConfigQuery>;

export const ClientConfig = z.object({
  authentication: z.string().describe('A SASL mechanism, Certificate or None'),
  isCredentialMissing: z.boolean().describe('Whether the user is known to lack this SCRAM credential'),
  java: z.string().describe('A properties file, with placeholders such as `<PASSWORD>`'),
  librdkafka: z.string().describe('The same for librdkafka, as read by `kcat -F`'),
});
export type ClientConfig = z.infer<typeof ClientConfig>;

export const ClientConfigs = z.object({
  configs: z.array(ClientConfig).describe('The most likely one first'),
});
export type ClientConfigs = z.infer<typeof ClientConfigs>;
