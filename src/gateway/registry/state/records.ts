/**
 * The records of the schemas topic, in Confluent's format: a JSON key with a `keytype`, and a JSON value or a
 * tombstone. Bookkeeping that Confluent lacks is stored under NOOP keys, which it ignores.
 */
import { z } from 'zod';
import { SCHEMA_TYPES } from '../../../schema/format.ts';
import type { SchemaContent } from './content.ts';
import { Metadata, optional, optionalObject, RuleSet } from './contract.ts';
import type { Scope } from '../../../schema/subjects.ts';

export interface StoreRecord {
  readonly key: Buffer;
  readonly value: Buffer | null;
}

export const COMPATIBILITY_LEVELS = [
  'NONE',
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
] as const;
export type CompatibilityLevel = (typeof COMPATIBILITY_LEVELS)[number];

/** `FORWARD` can only be loaded from an existing topic, and behaves like `IMPORT`. */
const Mode = z.enum(['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT', 'FORWARD']);
export type Mode = z.infer<typeof Mode>;

export const Config = z.object({
  alias: optional(z.string()),
  aliasForDeks: optional(z.string()),
  normalize: optional(z.boolean()),
  validateFields: optional(z.boolean()),
  validateNewSchemas: optional(z.boolean()),
  validateRules: optional(z.boolean()),
  compatibilityLevel: optional(z.enum(COMPATIBILITY_LEVELS)),
  compatibilityPolicy: optional(z.string()),
  compatibilityGroup: optional(z.string()),
  defaultMetadata: optionalObject(Metadata),
  overrideMetadata: optionalObject(Metadata),
  defaultRuleSet: optionalObject(RuleSet),
  overrideRuleSet: optionalObject(RuleSet),
});
export type Config = z.infer<typeof Config>;

export const References = z
  .array(z.object({ name: z.string(), subject: z.string(), version: z.int32() }))
  .nullish()
  .transform((references) => references ?? []);

export const SchemaTypeName = z
  .enum(SCHEMA_TYPES)
  .nullish()
  .transform((type) => type ?? 'AVRO');

const SchemaValue = z.object({
  id: z.int32().nonnegative(),
  schemaType: SchemaTypeName,
  references: References,
  metadata: optionalObject(Metadata),
  ruleSet: optionalObject(RuleSet),
  schema: z.string(),
  deleted: z.boolean().nullish().transform(Boolean),
});

export interface SchemaVersion extends SchemaContent {
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  readonly deleted: boolean;
}

const LogPosition = z.object({
  topicId: z.string().nullable(),
  offset: z.number(),
  leaderEpoch: z.number(),
  timestampMs: z.number(),
});
export type LogPosition = z.infer<typeof LogPosition>;

/** The decoder of each record type's value. */
const VALUES = {
  SCHEMA: SchemaValue,
  CONFIG: Config,
  MODE: z.object({ mode: Mode }),
  /** Redpanda omits the version. */
  DELETE_SUBJECT: z.object({ version: z.int32().optional() }),
  CLEAR_SUBJECT: z.object({}),
  CONTEXT: z.object({}),
  MAX_ID: z.object({ id: z.int32() }),
  ID_GAP: z.object({ count: z.int32().positive() }),
  COMMIT: z.object({ writeId: z.string(), restoredUpTo: LogPosition.optional() }),
};

export type RecordKey =
  | { readonly type: 'SCHEMA'; readonly subject: string; readonly version: number }
  | { readonly type: 'CONFIG'; readonly subject: Scope }
  | { readonly type: 'MODE'; readonly subject: Scope }
  /** Soft-deletes the subject's versions up to the one in the value, or else all of them. */
  | { readonly type: 'DELETE_SUBJECT'; readonly subject: string }
  /** Permanently deletes the soft-deleted versions in a scope. */
  | { readonly type: 'CLEAR_SUBJECT'; readonly subject: Scope }
  | { readonly type: 'CONTEXT'; readonly context: string }
  /** Preserves a context's highest ID after compaction has removed its schema. */
  | { readonly type: 'MAX_ID'; readonly context: string }
  /** See `SCHEMA_ID_GAP`. */
  | { readonly type: 'ID_GAP' }
  /** Ends every batch and identifies its writer. A restore adds how far it had read the lost log. */
  | { readonly type: 'COMMIT' };

export type DecodedRecord = {
  [Type in RecordKey['type']]: Extract<RecordKey, { type: Type }> & {
    readonly value: z.infer<(typeof VALUES)[Type]> | null;
  };
}[RecordKey['type']];

const ScopeField = z
  .string()
  .nullish()
  .transform((subject) => subject || null);

const WireKey = z.discriminatedUnion('keytype', [
  z.object({
    keytype: z.literal('SCHEMA'),
    subject: z.string(),
    version: z.int32().positive(),
    magic: z.literal([0, 1]).optional(),
  }),
  z.object({ keytype: z.literal(['CONFIG', 'MODE', 'CLEAR_SUBJECT']), subject: ScopeField }),
  z.object({ keytype: z.literal('DELETE_SUBJECT'), subject: z.string() }),
  z.object({ keytype: z.literal('CONTEXT'), context: z.string() }),
  z.object({ keytype: z.literal('NOOP'), odradek: z.string().optional(), context: z.string().optional() }),
]);

/** The only tenant outside Confluent Cloud. */
export const TENANT = 'default';

/** Returns null for a record without meaning, or the reason as a string if the record is invalid. */
export function decodeRecord({ key, value }: StoreRecord): DecodedRecord | string | null {
  try {
    const decoded = fromWireKey(WireKey.parse(JSON.parse(key.toString())));
    if (decoded === null) return null;
    const parsed = value === null ? null : VALUES[decoded.type].parse(JSON.parse(value.toString()));
    return { ...decoded, value: parsed } as DecodedRecord;
  } catch (error) {
    if (error instanceof z.ZodError) return describeIssue(error);
    if (error instanceof SyntaxError) return 'the key or value is not JSON';
    throw error;
  }
}

/** Returns the ID in a schema record that is otherwise unreadable, such as one with a custom schema type. */
export function salvageId({ key, value }: StoreRecord): { subject: string; id: number } | null {
  const decoded = decodeRecord({ key, value: null });
  if (typeof decoded === 'string' || decoded?.type !== 'SCHEMA') return null;
  try {
    const { id } = SchemaValue.pick({ id: true }).parse(JSON.parse(String(value)));
    return { subject: decoded.subject, id };
  } catch {
    return null;
  }
}

export function describeIssue({ issues: [issue] }: z.ZodError): string {
  return [issue?.path.join('.'), issue?.message].filter(Boolean).join(': ');
}

function fromWireKey(key: z.infer<typeof WireKey>): RecordKey | null {
  if (key.keytype === 'SCHEMA') return { type: 'SCHEMA', subject: key.subject, version: key.version };
  if (key.keytype === 'CONTEXT') return { type: 'CONTEXT', context: key.context };
  if (key.keytype === 'DELETE_SUBJECT') return { type: 'DELETE_SUBJECT', subject: key.subject };
  if (key.keytype !== 'NOOP') return { type: key.keytype, subject: key.subject };
  if (key.odradek === 'MAX_ID' && key.context !== undefined) return { type: 'MAX_ID', context: key.context };
  return key.odradek === 'COMMIT' || key.odradek === 'ID_GAP' ? { type: key.odradek } : null;
}

/** Returns the key as current versions of Confluent spell it. Compaction compares keys byte by byte. */
export function encodeKey(key: RecordKey): string {
  const { type: keytype } = key;
  if (key.type === 'SCHEMA')
    return JSON.stringify({ keytype, subject: key.subject, version: key.version, magic: 1 });
  if (key.type === 'CONTEXT')
    return JSON.stringify({ keytype, tenant: TENANT, context: key.context, magic: 0 });
  if (key.type === 'COMMIT' || key.type === 'ID_GAP')
    return JSON.stringify({ keytype: 'NOOP', magic: 0, odradek: keytype });
  if (key.type === 'MAX_ID')
    return JSON.stringify({ keytype: 'NOOP', magic: 0, odradek: keytype, context: key.context });
  return JSON.stringify({ keytype, subject: key.subject ?? undefined, magic: 0 });
}

export function encodeRecord(key: RecordKey, value: object): StoreRecord {
  return { key: Buffer.from(encodeKey(key)), value: Buffer.from(JSON.stringify(value)) };
}

export function schemaKey({ subject, version }: Pick<SchemaVersion, 'subject' | 'version'>): RecordKey {
  return { type: 'SCHEMA', subject, version };
}

export function schemaRecord(entry: SchemaVersion): StoreRecord {
  const { subject, version, id, schemaType, references, metadata, ruleSet, schema, deleted } = entry;
  return encodeRecord(schemaKey(entry), {
    subject,
    version,
    id,
    schemaType: schemaType === 'AVRO' ? undefined : schemaType,
    references: references.length === 0 ? undefined : references,
    metadata,
    ruleSet,
    schema,
    deleted,
  });
}
