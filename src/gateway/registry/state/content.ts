/** The identity of a schema, regardless of the subjects that it is registered under. */
import type { SchemaReference, SchemaType } from '../../../schema/format.ts';
import { type Metadata, type Rule, type RuleSet, rulesOf, sortedEntries } from './contract.ts';
import { md5 } from './md5.ts';

/** Within a context, equal content has one ID. */
export interface SchemaContent {
  readonly schemaType: SchemaType;
  readonly schema: string;
  readonly references: readonly SchemaReference[];
  readonly metadata?: Metadata | undefined;
  readonly ruleSet?: RuleSet | undefined;
}

/** Separates an absent part from an empty one in the GUID's input. */
const PRESENT = '\u0001';

export function isSameContent(a: SchemaContent, b: SchemaContent): boolean {
  return (
    a.schemaType === b.schemaType &&
    a.schema === b.schema &&
    isSameJson([a.references, a.metadata, a.ruleSet], [b.references, b.metadata, b.ruleSet])
  );
}

export function isSameJson(a: unknown, b: unknown): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

/** Computes the same GUID as Confluent, so that records with a GUID in their headers survive a migration. */
export function guidOf({ schema, references, metadata, ruleSet }: SchemaContent): string {
  const parts: (string | Buffer | undefined)[][] = [[schema]];
  for (const { name, subject, version } of references) {
    const versionBytes = Buffer.alloc(4);
    versionBytes.writeInt32BE(version);
    parts.push([name, subject, versionBytes]);
  }
  if (metadata !== undefined) {
    const { tags, properties, sensitive = [] } = metadata;
    parts.push([PRESENT], sortedEntries(tags).flat(2), sortedEntries(properties).flat(), sensitive);
  }
  if (ruleSet !== undefined) parts.push([PRESENT], rulesOf(ruleSet).flatMap(ruleParts), [ruleSet.enableAt]);
  const bytes = parts.flat().map((part = '') => (typeof part === 'string' ? Buffer.from(part) : part));
  return formatGuid(md5(Buffer.concat(bytes)).toString('hex'));
}

/** Converts 32 hex digits, with or without hyphens, to the form of a UUID. */
export function formatGuid(digits: string): string {
  return digits.toLowerCase().replace(/^(\w{8})(\w{4})(\w{4})(\w{4})(\w{12})$/, '$1-$2-$3-$4-$5');
}

function ruleParts(rule: Rule): (string | undefined)[] {
  const { name, doc, kind, mode, type, tags = [], params, expr, onSuccess, onFailure, disabled } = rule;
  const settings = sortedEntries(params).flat();
  return [
    name,
    doc,
    kind,
    mode,
    type,
    ...tags,
    ...settings,
    expr,
    onSuccess,
    onFailure,
    disabled ? PRESENT : '',
  ];
}
