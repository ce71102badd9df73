import { MAX_SCHEMA_BYTES } from '../../../schema/format.ts';
import type { RegistryClient } from '../../../schema/registry-client.ts';
import { ApiError } from '../../http/api-error.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { Empty } from '../common.ts';
import { TopicParams } from '../topics/model.ts';
import {
  CompatibilityCheck,
  DeletedVersions,
  DeleteSubjectQuery,
  DeleteVersionQuery,
  IdParams,
  IdQuery,
  LevelsRequest,
  Registration,
  RegistryStatus,
  SchemaById,
  SchemaDraft,
  SchemaSettings,
  SchemaVersion,
  SettingsChange,
  SettingsQuery,
  SubjectDetail,
  SubjectLevels,
  SubjectList,
  SubjectListQuery,
  SubjectQuery,
  SubjectTopic,
  TopicSubjects,
  VersionQuery,
} from './model.ts';
import { alterSettings, describeSettings, listLevels } from './settings.ts';
import {
  checkDraft,
  describeId,
  describeSubject,
  describeVersion,
  listSubjects,
  register,
} from './subjects.ts';
import { subjectsOfTopic, topicOfSubject } from './topic-subjects.ts';

const tag = 'Schemas';
/** Leaves room for the JSON escapes in a schema of the maximum size. */
const MAX_DRAFT_BYTES = 3 * MAX_SCHEMA_BYTES;

function required(registry: RegistryClient | null): RegistryClient {
  if (registry !== null) return registry;
  const message = 'No schema registry is configured; use --schema-registry or --schema-registry-url';
  throw new ApiError(501, 'NO_SCHEMA_REGISTRY', message);
}

export const SCHEMA_ROUTES: readonly Route[] = [
  jsonRoute({
    id: 'listSubjects',
    method: 'GET',
    path: '/schemas/subjects',
    tag,
    summary: 'List subjects with their latest versions',
    query: SubjectListQuery,
    response: SubjectList,
    handle: ({ registry, query }) => listSubjects(required(registry), query.deleted),
  }),
  jsonRoute({
    id: 'describeSubject',
    method: 'GET',
    path: '/schemas/subject',
    tag,
    summary: 'List the versions of a subject, including soft-deleted ones',
    query: SubjectQuery,
    response: SubjectDetail,
    handle: ({ registry, query }) => describeSubject(required(registry), query.subject),
  }),
  jsonRoute({
    id: 'deleteSubject',
    method: 'DELETE',
    path: '/schemas/subject',
    tag,
    summary: 'Delete a subject',
    query: DeleteSubjectQuery,
    response: DeletedVersions,
    handle: async ({ registry, query: { subject, permanent } }) => ({
      versions: await required(registry).deleteSubject(subject, { permanent }),
    }),
  }),
  jsonRoute({
    id: 'describeSchemaVersion',
    method: 'GET',
    path: '/schemas/version',
    tag,
    summary: 'Get a version of a subject',
    query: VersionQuery,
    response: SchemaVersion,
    handle: ({ registry, query }) =>
      describeVersion(required(registry), query.subject, query.version ?? 'latest'),
  }),
  jsonRoute({
    id: 'deleteSchemaVersion',
    method: 'DELETE',
    path: '/schemas/version',
    tag,
    summary: 'Delete a version of a subject',
    query: DeleteVersionQuery,
    response: DeletedVersions,
    handle: async ({ registry, query: { subject, version, permanent } }) => ({
      versions: [await required(registry).deleteVersion(subject, version, { permanent })],
    }),
  }),
  jsonRoute({
    id: 'describeSchemaId',
    method: 'GET',
    path: '/schemas/ids/{id}',
    tag,
    summary: 'Get a schema by its ID',
    params: IdParams,
    query: IdQuery,
    response: SchemaById,
    handle: ({ registry, params, query }) => describeId(required(registry), params.id, query.context),
  }),
  jsonRoute({
    id: 'registerSchema',
    method: 'POST',
    path: '/schemas',
    tag,
    summary: 'Register a schema under a new or existing subject',
    body: SchemaDraft,
    maxBodyBytes: MAX_DRAFT_BYTES,
    response: Registration,
    handle: ({ registry, body }) => register(required(registry), body),
  }),
  jsonRoute({
    id: 'checkSchemaCompatibility',
    method: 'POST',
    path: '/schemas/check',
    tag,
    summary: 'Check a schema against the compatibility level of a subject',
    body: SchemaDraft,
    maxBodyBytes: MAX_DRAFT_BYTES,
    isReadOnly: true,
    response: CompatibilityCheck,
    handle: ({ registry, body }) => checkDraft(required(registry), body),
  }),
  jsonRoute({
    id: 'listCompatibilityLevels',
    method: 'POST',
    path: '/schemas/levels',
    tag,
    summary: 'Get the compatibility levels of several subjects',
    body: LevelsRequest,
    isReadOnly: true,
    response: SubjectLevels,
    handle: ({ registry, body }) => listLevels(required(registry), body.subjects),
  }),
  jsonRoute({
    id: 'describeSchemaSettings',
    method: 'GET',
    path: '/schemas/settings',
    tag,
    summary: 'Get the compatibility level and mode of a subject or the registry',
    query: SettingsQuery,
    response: SchemaSettings,
    handle: ({ registry, query }) => describeSettings(required(registry), query.subject ?? null),
  }),
  jsonRoute({
    id: 'alterSchemaSettings',
    method: 'PATCH',
    path: '/schemas/settings',
    tag,
    summary: 'Change the compatibility level or mode of a subject or the registry',
    query: SettingsQuery,
    body: SettingsChange,
    response: SchemaSettings,
    handle: async ({ registry, query: { subject = null }, body }) => {
      await alterSettings(required(registry), subject, body);
      return describeSettings(required(registry), subject);
    },
  }),
  jsonRoute({
    id: 'listTopicSubjects',
    method: 'GET',
    path: '/topics/{topic}/subjects',
    tag,
    summary: 'List the subjects that are named after a topic',
    params: TopicParams,
    response: TopicSubjects,
    handle: async ({ registry, params }) => ({
      subjects: await subjectsOfTopic(required(registry), params.topic),
    }),
  }),
  jsonRoute({
    id: 'findSubjectTopic',
    method: 'GET',
    path: '/schemas/subject/topic',
    tag,
    summary: 'Find the topic that a subject is named after',
    query: SubjectQuery,
    response: SubjectTopic,
    handle: async ({ caller, query }) => ({ topic: await topicOfSubject(caller, query.subject) }),
  }),
  jsonRoute({
    id: 'describeRegistryStatus',
    method: 'GET',
    path: '/schemas/status',
    tag,
    summary: 'Check whether the registry has made itself read-only',
    response: RegistryStatus,
    async handle({ registry }) {
      const {
        reason = null,
        mirror,
        restorable,
      } = await required(registry).request<{
        reason?: string;
        mirror?: string;
        restorable?: boolean;
      }>('GET', '/mode');
      return { readOnlyReason: reason, mirror, isRestorable: restorable };
    },
  }),
  jsonRoute({
    id: 'restoreSchemas',
    method: 'POST',
    path: '/schemas/restore',
    tag,
    summary: "Write the schemas in the registry's memory back to its lost topic",
    response: Empty,
    async handle({ registry }) {
      await required(registry).request('POST', '/restore', {});
      return {};
    },
  }),
];
