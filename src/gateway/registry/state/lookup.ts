/** Canonicalizes the schema in a request and finds it among a subject's versions, without validating it. */
import type { SchemaReference } from '../../../schema/format.ts';
import { contextOf, qualify } from '../../../schema/subjects.ts';
import type { Analysis } from '../analysis/analysis.ts';
import type { Canonical, Form } from '../analysis/types.ts';
import { isSameJson, type SchemaContent } from './content.ts';
import { mergeMetadata, mergeRuleSets, pinnedVersion, withPinnedVersion } from './contract.ts';
import { invalidSchema, type SubjectSchema } from './references.ts';
import { LATEST, type RegistryState, type StoredVersion } from './registry-state.ts';
import { isImporting } from './settings.ts';

export interface SchemaRequest extends SubjectSchema {
  /** If false, the subject's config decides. */
  readonly normalize: boolean;
}

/** A requested schema in the form in which it would be stored. */
export type Candidate = SubjectSchema & Canonical & { readonly sentText: string };

export type Contract = Pick<SchemaContent, 'metadata' | 'ruleSet'>;

/**
 * Accepts whatever may already be stored, so that it can be found. See `validateAsNew`.
 * @throws RegistryError if the schema is malformed
 */
export function canonicalize(state: RegistryState, analysis: Analysis, request: SchemaRequest): Candidate {
  const { subject, schemaType, metadata, ruleSet } = request;
  if (request.schema.trim() === '') throw invalidSchema('the schema is empty');
  const normalize = shouldNormalize(state, request);
  const canonical = analysis.canonicalize(state, request, normalize);
  const pinned = pinReferences(state, request);
  // The order of Avro references matters, because each may use the types of those before it.
  const references = normalize && schemaType !== 'AVRO' ? sortReferences(pinned) : pinned;
  return { ...canonical, subject, schemaType, references, metadata, ruleSet, sentText: request.schema };
}

/** @throws RegistryError for a mistake that is tolerated only in stored and imported schemas */
export function validateAsNew(state: RegistryState, { subject, mistake, defect }: Candidate): void {
  if (defect !== null) throw invalidSchema(mistake ?? defect);
  if (mistake !== null && state.effectiveConfig(subject).validateNewSchemas !== false)
    throw invalidSchema(`${mistake} (set validateNewSchemas to false in the subject's config to allow this)`);
}

/** Applies the config's defaults and overrides, and inherits omitted parts from the latest version. */
export function inheritContract(
  state: RegistryState,
  { subject, metadata, ruleSet }: SubjectSchema,
): Contract {
  const { defaultMetadata, overrideMetadata, defaultRuleSet, overrideRuleSet } =
    state.effectiveConfig(subject);
  const latest = state.version(subject, LATEST);
  return {
    metadata: mergeMetadata(defaultMetadata, metadata ?? latest?.metadata, overrideMetadata),
    ruleSet: mergeRuleSets(defaultRuleSet, ruleSet ?? latest?.ruleSet, overrideRuleSet),
  };
}

/**
 * Returns the versions that have one of the contracts, best match first. As in Confluent, an equal contract
 * precedes one that differs in its version pin, and otherwise the later version wins. A contract that differs
 * only in having an empty part instead of none comes last.
 */
export function withContract(
  versions: readonly StoredVersion[],
  contracts: readonly Contract[],
): StoredVersion[] {
  const tiers = contracts.map((contract) =>
    Map.groupBy(versions.toReversed(), (entry) => likeness(contract, entry)),
  );
  const close = tiers.flatMap((tier) => [...(tier.get('equal') ?? []), ...(tier.get('exceptPin') ?? [])]);
  return [...new Set([...close, ...tiers.flatMap((tier) => tier.get('exceptEmpty') ?? [])])];
}

/** Returns the first of `versions` that has the closest spelling of the requested schema. */
export function findMatch(
  state: RegistryState,
  analysis: Analysis,
  request: SchemaRequest,
  versions: readonly StoredVersion[],
): StoredVersion | undefined {
  const normalize = shouldNormalize(state, request);
  const referencesOf = (schema: SubjectSchema): string => {
    const pinned = pinReferences(state, schema);
    return JSON.stringify(normalize ? sortReferences(pinned) : pinned);
  };
  const references = referencesOf(request);
  const sameType = versions.filter(({ schemaType }) => schemaType === request.schemaType);
  const peers = sameType.filter((entry) => referencesOf(entry) === references);
  const identical = peers.find(({ schema }) => schema === request.schema);
  // The stored text needs no worker, and is found even if this registry cannot parse it.
  if (identical !== undefined && (!normalize || peers.length === 1)) return identical;

  const { spellings } = canonicalize(state, analysis, request);
  const forms = [...new Set(spellings.map(({ form }) => form))];
  for (const spelling of spellings) {
    const { form, value } = spelling;
    const entries = isInlined(form) ? sameType.filter((entry) => entry.references.length > 0) : peers;
    const verbatim = entries.find((entry) => analysis.isStoredAs(entry, spelling));
    if (verbatim !== undefined) return verbatim;
    // Another registry may have stored a different spelling, so compare both in this registry's form.
    const index = analysis
      .spell(
        state,
        entries,
        forms.filter((other) => isInlined(other) === isInlined(form)),
      )
      .findIndex((stored) => stored.some((other) => other.form === form && other.value === value));
    if (index >= 0) return entries[index];
  }
  return undefined;
}

/** Finds the schema as it was sent, or else as it would be registered. */
export function lookUpSchema(
  state: RegistryState,
  analysis: Analysis,
  request: SchemaRequest,
  includeDeleted: boolean,
): StoredVersion | undefined {
  const versions = state.versions(request.subject, includeDeleted);
  if (versions.length === 0) return undefined;
  const match = findMatch(
    state,
    analysis,
    request,
    withContract(versions, [request, inheritContract(state, request)]),
  );
  if (match !== undefined) return match;
  const { defect } = canonicalize(state, analysis, request);
  if (defect !== null) throw invalidSchema(defect);
  return undefined;
}

function likeness(contract: Contract, entry: StoredVersion): 'equal' | 'exceptPin' | 'exceptEmpty' | null {
  const hasSameRules = isSameJson(contract.ruleSet, entry.ruleSet);
  if (hasSameRules && isSameJson(contract.metadata, entry.metadata)) return 'equal';
  const [wantedPin, storedPin] = [pinnedVersion(contract.metadata), pinnedVersion(entry.metadata)];
  const pin = storedPin ?? entry.version;
  const wanted = [withPinnedVersion(contract.metadata, wantedPin ?? pin), contract.ruleSet ?? {}];
  if (!isSameJson(wanted, [withPinnedVersion(entry.metadata, pin), entry.ruleSet ?? {}])) return null;
  return hasSameRules && wantedPin !== storedPin ? 'exceptPin' : 'exceptEmpty';
}

function shouldNormalize(state: RegistryState, { subject, normalize }: SchemaRequest): boolean {
  return (normalize || state.effectiveConfig(subject).normalize === true) && !isImporting(state, subject);
}

function isInlined(form: Form): boolean {
  return form === 'inlined' || form === 'inlinedNormalized';
}

/** Replaces `LATEST` with the current version. */
function pinReferences(state: RegistryState, { subject, references }: SubjectSchema): SchemaReference[] {
  return references.map((reference) => {
    if (reference.version !== LATEST) return reference;
    const latest = state.version(qualify(reference.subject, contextOf(subject)), LATEST);
    return { ...reference, version: latest?.version ?? LATEST };
  });
}

function sortReferences(references: readonly SchemaReference[]): SchemaReference[] {
  const distinct = new Map(references.map((reference) => [JSON.stringify(reference), reference]));
  return [...distinct].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, reference]) => reference);
}
