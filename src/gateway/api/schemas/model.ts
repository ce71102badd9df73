/** The schemas API. A subject is never part of a path, because its name may contain any character. */
import { z } from 'zod';

export const MAX_SUBJECT_LENGTH = 1000;
export const MAX_REFERENCES = 1000;
/** Maximum number of subjects in one request for compatibility levels. */
export const MAX_LEVEL_SUBJECTS = 100;
/** Maximum number of referencing schemas that are listed with a version. */
export const MAX_REFERENCED_BY = 100;
const MAX_INT32 = 2_147_483_647;

const Subject = z.string().min(1).max(MAX_SUBJECT_LENGTH);
const Flag = z.stringbool().default(false);
const VersionParameter = z.coerce.number().int().min(1).max(MAX_INT32);

export const SchemaType = z.enum(['AVRO', 'PROTOBUF', 'JSON']);
export type SchemaType = z.infer<typeof SchemaType>;

export const CompatibilityLevel = z.enum([
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
  'NONE',
]);
export type CompatibilityLevel = z.infer<typeof CompatibilityLevel>;

export const RegistryMode = z.enum(['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT']);
export type RegistryMode = z.infer<typeof RegistryMode>;

export const SubjectVersion = z.object({ subject: Subject, version: z.int().min(1).max(MAX_INT32) });
export type SubjectVersion = z.infer<typeof SubjectVersion>;

export const SchemaReference = SubjectVersion.extend({
  name: z.string().min(1).describe('The Avro type name, Protobuf import path or JSON Schema `$ref`'),
});
export type SchemaReference = z.infer<typeof SchemaReference>;

const schema = { type: SchemaType, schema: z.string(), references: z.array(SchemaReference) };
const isDeleted = z.boolean().describe('Whether it is soft-deleted');

// Subjects

export const SubjectListQuery = z.object({ deleted: Flag.describe('`true` includes soft-deleted subjects') });
export const SubjectQuery = z.object({ subject: Subject });

export const SubjectSummary = z.object({
  subject: z.string(),
  type: SchemaType,
  latestVersion: z.int(),
  latestId: z.int(),
  isDeleted,
});
export type SubjectSummary = z.infer<typeof SubjectSummary>;

export const SubjectList = z.object({
  subjects: z.array(SubjectSummary).describe('Sorted by name'),
  isTruncated: z.boolean().describe('Whether the registry has more subjects than the API lists'),
});
export type SubjectList = z.infer<typeof SubjectList>;

export const SubjectDetail = z.object({
  subject: z.string(),
  isDeleted,
  versions: z.array(z.object({ version: z.int(), isDeleted })).describe('Oldest first'),
});
export type SubjectDetail = z.infer<typeof SubjectDetail>;

// Versions and IDs

export const VersionQuery = SubjectQuery.extend({
  version: VersionParameter.optional().describe('Defaults to the latest that is not soft-deleted'),
});

export const SchemaVersion = z.object({
  subject: z.string(),
  version: z.int(),
  id: z.int(),
  ...schema,
  referencedBy: z
    .array(z.object({ id: z.int(), versions: z.array(SubjectVersion) }))
    .describe(`The first ${MAX_REFERENCED_BY} schemas that reference this version`),
  referencedByCount: z.int(),
});
export type SchemaVersion = z.infer<typeof SchemaVersion>;

export const IdParams = z.object({ id: z.coerce.number().int().min(0).max(MAX_INT32) });
export const IdQuery = z.object({
  context: z
    .string()
    .min(1)
    .max(255)
    .optional()
    .describe("Such as `.staging`, or `.` for the default context. Defaults to that of the registry's URL"),
});

export const SchemaById = z.object({
  id: z.int(),
  ...schema,
  versions: z.array(SubjectVersion.extend({ isDeleted })).describe('The subject versions with this ID'),
});
export type SchemaById = z.infer<typeof SchemaById>;

// Registration and deletion

export const SchemaDraft = z.strictObject({
  subject: Subject,
  type: SchemaType.default('AVRO'),
  schema: z.string().min(1),
  references: z.array(SchemaReference).max(MAX_REFERENCES).default([]),
  normalize: z.boolean().default(false),
});
export type SchemaDraft = z.infer<typeof SchemaDraft>;

export const Registration = z.object({
  id: z.int(),
  version: z.int(),
  isNew: z.boolean().describe('False if the subject already had this schema'),
});
export type Registration = z.infer<typeof Registration>;

export const CompatibilityCheck = z.object({
  isCompatible: z.boolean(),
  reasons: z.array(z.string()).describe('Why the schema is incompatible'),
});
export type CompatibilityCheck = z.infer<typeof CompatibilityCheck>;

export const DeleteSubjectQuery = SubjectQuery.extend({
  permanent: Flag.describe(
    '`true` also deletes the schemas, so that records written with them cannot be decoded',
  ),
});
export const DeleteVersionQuery = DeleteSubjectQuery.extend({ version: VersionParameter });

export const DeletedVersions = z.object({ versions: z.array(z.int()) });
export type DeletedVersions = z.infer<typeof DeletedVersions>;

// Settings

export const SettingsQuery = z.object({
  subject: Subject.optional().describe('Omit it for the global settings'),
});

const isInherited = z.boolean().describe('Whether the value comes from the global setting');
const EffectiveLevel = z.object({ value: CompatibilityLevel, isInherited });

export const SchemaSettings = z.object({
  compatibility: EffectiveLevel.nullable().describe('Null if the caller may not read it'),
  mode: z
    .object({ value: RegistryMode, isInherited })
    .nullable()
    .describe('Null if the caller may not read it'),
});
export type SchemaSettings = z.infer<typeof SchemaSettings>;

export const SettingsChange = z.strictObject({
  compatibility: CompatibilityLevel.nullable().optional().describe('Null inherits the global level'),
  mode: RegistryMode.nullable().optional().describe('Null inherits the global mode'),
  force: z.boolean().optional().describe('Allows IMPORT mode although schemas exist'),
});
export type SettingsChange = z.infer<typeof SettingsChange>;

export const LevelsRequest = z.strictObject({ subjects: z.array(Subject).max(MAX_LEVEL_SUBJECTS) });

export const SubjectLevels = z.object({
  levels: z.array(z.object({ subject: z.string(), compatibility: EffectiveLevel.nullable() })),
});
export type SubjectLevels = z.infer<typeof SubjectLevels>;

export const TopicSubjects = z.object({ subjects: z.array(z.string()) });
export type TopicSubjects = z.infer<typeof TopicSubjects>;

export const SubjectTopic = z.object({ topic: z.string().nullable() });
export type SubjectTopic = z.infer<typeof SubjectTopic>;

export const RegistryStatus = z.object({
  readOnlyReason: z
    .string()
    .nullable()
    .describe('Set if the registry has lost or cannot protect its topic, or a mirror copies it'),
  mirror: z.string().optional(),
  isRestorable: z.boolean().optional().describe('Whether a restore ends the read-only mode'),
});
export type RegistryStatus = z.infer<typeof RegistryStatus>;
