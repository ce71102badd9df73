/** Canonicalizes the schema in a request and finds it among a subject's versions. */
import type { ParsedSchema, SchemaReference } from '../../../schema/format.ts';
import { isSameJson, type SchemaContent } from './content.ts';
import { mergeMetadata, mergeRuleSets, pinnedVersion, withPinnedVersion } from './contract.ts';
import { LATEST, type RegistryState, type StoredVersion } from './registry-state.ts';
import {
  checked,
  invalidSchema,
  missingReference,
  type SchemaParser,
  type SubjectSchema,
} from './schema-parser.ts';
import { isImporting } from './settings.ts';
import { contextOf, qualify } from '../../../schema/subjects.ts';

/** A Protobuf schema that is sent as a descriptor. */
const BASE64 = /^\s*[A-Za-z\d+/]+={0,2}\s*$/;

export interface SchemaRequest extends SubjectSchema {
  /** If false, the subject's config decides. */
  readonly normalize: boolean;
}

/** A requested schema in the form in which it would be stored. */
export interface Candidate extends SubjectSchema {
  readonly parsed: ParsedSchema;
  /** The text before canonicalization. */
  readonly sentText: string;
  readonly isNormalized: boolean;
}

/**
 * Accepts whatever may already be stored, so that it can be found. See `validateAsNew`.
 * @throws RegistryError if the schema is invalid
 */
export function canonicalize(state: RegistryState, parser: SchemaParser, request: SchemaRequest): Candidate {
  const { subject, schemaType, metadata, ruleSet } = request;
  if (request.schema.trim() === '') throw invalidSchema('the schema is empty');
  const wantsNormalized = request.normalize || state.effectiveConfig(subject).normalize === true;
  const isNormalized = wantsNormalized && !isImporting(state, subject);
  const references = request.references.map((reference) => {
    if (reference.version !== LATEST) return reference;
    const target = qualify(reference.subject, contextOf(subject));
    const latest = state.version(target, LATEST);
    if (latest === undefined) throw missingReference(target, LATEST);
    return { ...reference, version: latest.version };
  });
  const parsed = parser.parse(state, { ...request, references });
  const schema = isNormalized ? checked(() => parsed.normalizedText()) : parsed.canonicalText;
  // The order of Avro references matters, because each may use the types of those before it.
  const ordered = isNormalized && schemaType !== 'AVRO' ? sortReferences(references) : references;
  const content = { schemaType, schema, references: ordered, metadata, ruleSet };
  return { ...content, subject, parsed, sentText: request.schema, isNormalized };
}

/** @throws RegistryError for a mistake that is tolerated only in stored and imported schemas */
export function validateAsNew(state: RegistryState, parser: SchemaParser, candidate: Candidate): void {
  if (state.effectiveConfig(candidate.subject).validateNewSchemas === false) return;
  parser.parse(state, { ...candidate, schema: candidate.sentText }, true);
}

/** Applies the config's defaults and overrides, and inherits omitted parts from the latest version. */
export function inheritContract(state: RegistryState, candidate: Candidate): Candidate {
  const { defaultMetadata, overrideMetadata, defaultRuleSet, overrideRuleSet } = state.effectiveConfig(
    candidate.subject,
  );
  const latest = state.version(candidate.subject, LATEST);
  return {
    ...candidate,
    metadata: mergeMetadata(defaultMetadata, candidate.metadata ?? latest?.metadata, overrideMetadata),
    ruleSet: mergeRuleSets(defaultRuleSet, candidate.ruleSet ?? latest?.ruleSet, overrideRuleSet),
  };
}

/** Returns the last of `versions` that is the candidate. */
export function findMatch(
  state: RegistryState,
  parser: SchemaParser,
  candidate: Candidate,
  versions: readonly StoredVersion[],
): StoredVersion | undefined {
  const { schema, references, isNormalized } = candidate;
  const comparable = versions.filter((entry) => hasSameContract(candidate, entry));
  const identical = comparable.findLast(
    (entry) => entry.schema === schema && isSameJson(entry.references, references),
  );
  if (identical !== undefined) return identical;
  const isDescriptor = candidate.schemaType === 'PROTOBUF' && BASE64.test(candidate.sentText);
  const descriptor = isDescriptor ? candidate.parsed.formattedText('serialized') : null;
  // Another registry may have stored a different spelling, so compare both in this registry's form.
  return comparable.findLast((entry) => {
    // Avro serializers send the schema with its references inlined.
    if (entry.schemaType === 'AVRO' && references.length === 0 && entry.references.length > 0)
      return parser.textOf(state, entry, 'resolved') === candidate.parsed.canonicalText;
    // A descriptor has fully qualified type names, so it does not print as the text that it came from.
    const hasSameReferences = isSameJson(entry.references, references);
    if (descriptor !== null && hasSameReferences && parser.textOf(state, entry, 'serialized') === descriptor)
      return true;
    if (!isNormalized) return hasSameReferences && parser.textOf(state, entry, 'canonical') === schema;
    return (
      isSameJson(sortReferences(entry.references), sortReferences(references)) &&
      parser.textOf(state, entry, 'normalized') === schema
    );
  });
}

/** Finds the schema as it was sent, or else as it would be registered. */
export function lookUpSchema(
  state: RegistryState,
  parser: SchemaParser,
  request: SchemaRequest,
  includeDeleted: boolean,
): StoredVersion | undefined {
  const versions = state.versions(request.subject, includeDeleted);
  if (versions.length === 0) return undefined;
  const candidate = canonicalize(state, parser, request);
  return (
    findMatch(state, parser, candidate, versions) ??
    findMatch(state, parser, inheritContract(state, candidate), versions)
  );
}

/** A candidate that is not pinned to a version matches an entry that is. */
function hasSameContract(candidate: SchemaContent, entry: SchemaContent): boolean {
  const pin = pinnedVersion(candidate.metadata) ?? pinnedVersion(entry.metadata);
  const metadata = pin === undefined ? candidate.metadata : withPinnedVersion(candidate.metadata, pin);
  return (
    candidate.schemaType === entry.schemaType &&
    isSameJson([metadata ?? {}, candidate.ruleSet ?? {}], [entry.metadata ?? {}, entry.ruleSet ?? {}])
  );
}

function sortReferences(references: readonly SchemaReference[]): SchemaReference[] {
  const distinct = new Map(references.map((reference) => [JSON.stringify(reference), reference]));
  return [...distinct].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, reference]) => reference);
}
