/**
 * Everything for which the registry parses a schema. These functions run in a worker and retain nothing,
 * because a parsed schema is about 100 times as large as its text.
 */
import {
  attempt,
  MAX_SCHEMA_BYTES,
  orThrow,
  type ParsedSchema,
  SchemaError,
} from '../../../schema/format.ts';
import { parseSchema, parseStoredSchema } from '../../../schema/parse-schema.ts';
import { isDescriptor } from '../../../schema/protobuf/descriptor/from-descriptor.ts';
import { confluentText, storedText } from '../../../schema/protobuf/descriptor/stored-text.ts';
import type { Canonical, Form, Invalid, Source, Spelling } from './types.ts';

/** Maximum number of reasons that are reported for each direction. */
const MAX_REASONS = 50;

export type SchemaTask =
  | { readonly kind: 'canonicalize'; readonly sources: readonly [Source]; readonly normalize: boolean }
  | { readonly kind: 'spell'; readonly sources: readonly [Source]; readonly forms: readonly Form[] }
  | { readonly kind: 'format'; readonly sources: readonly [Source]; readonly format: string }
  | {
      readonly kind: 'compare';
      readonly sources: readonly [candidate: Source, previous: Source];
      readonly isBackward: boolean;
      readonly isForward: boolean;
    };

export interface TaskResults {
  readonly canonicalize: Canonical;
  readonly spell: { readonly spellings: readonly Spelling[] };
  /** Null for an unknown format. */
  readonly format: { readonly text: string | null };
  readonly compare: { readonly reasons: readonly string[] };
}

export type TaskResult<Task extends SchemaTask = SchemaTask> = TaskResults[Task['kind']] | Invalid;

const FORMS: Readonly<Record<Form, (parsed: ParsedSchema) => string>> = {
  canonical: (parsed) => parsed.canonicalText,
  normalized: (parsed) => parsed.normalizedText(),
  inlined: (parsed) => parsed.formattedText('resolved') ?? '',
  inlinedNormalized: (parsed) =>
    parse({ type: 'AVRO', text: FORMS.inlined(parsed), dependencies: new Map() }).normalizedText(),
  descriptor: (parsed) => parsed.formattedText('serialized') ?? '',
  descriptorText: (parsed) => storedText(FORMS.descriptor(parsed)),
};

export function runSchemaTask(task: SchemaTask): TaskResult {
  const result = attempt((): TaskResult => {
    const [source] = task.sources;
    if (task.kind === 'canonicalize') return canonicalize(source, task.normalize);
    const parsed = parse(source);
    if (task.kind === 'spell') return { spellings: spell(parsed, task.forms) };
    if (task.kind === 'format') return { text: parsed.formattedText(task.format) };
    const previous = parse(task.sources[1]);
    const verdicts = [
      task.isBackward ? attempt(() => parsed.incompatibilitiesWith(previous)) : [],
      task.isForward ? attempt(() => previous.incompatibilitiesWith(parsed)) : [],
    ];
    const reasons = verdicts.flatMap((each) =>
      each instanceof SchemaError ? [] : each.slice(0, MAX_REASONS),
    );
    // One incompatible direction decides, even if the other has no verdict.
    return { reasons: reasons.length > 0 ? reasons : verdicts.flatMap(orThrow) };
  });
  return result instanceof SchemaError ? { invalid: result.message } : result;
}

function canonicalize(source: Source, normalize: boolean): Canonical {
  const form = normalize ? 'normalized' : 'canonical';
  if (source.type === 'PROTOBUF' && isDescriptor(source.text)) return canonicalizeDescriptor(source, form);
  const { canonicalText: _, ...canonical } = describe(source, [form]);
  if (source.type !== 'AVRO' || source.dependencies.size > 0) return canonical;
  // Avro serializers send a schema with its references inlined.
  const inlined = spell(parse(source), ['inlined', 'inlinedNormalized']);
  return { ...canonical, spellings: [...canonical.spellings, ...inlined] };
}

/**
 * A descriptor is stored without its custom options. A version may have them nevertheless, if it was
 * registered as text or by an earlier release, and the version with the same options is the best match.
 */
function canonicalizeDescriptor(source: Source, form: Form): Canonical {
  // A descriptor has fully qualified type names, so it does not print as the text that it came from.
  const forms: Form[] = [form, 'descriptor'];
  const complete = describe(source, forms);
  const text = storedText(source.text);
  const isComplete = text === complete.canonicalText;
  const stored = isComplete
    ? complete
    : describe({ ...source, text: ifStorable(() => storedText(source.text, true)) ?? text }, forms);
  const spellings = [...complete.spellings];
  if (isComplete) spellings.push({ form: 'descriptorText', value: text });
  else spellings.push(...stored.spellings);
  const lossyText = confluentText(source.text);
  if (lossyText !== text) {
    const lossy = attempt(() => parse({ ...source, text: lossyText }));
    if (!(lossy instanceof SchemaError)) spellings.push(...spell(lossy, [form]));
  }
  const { schema, mistake, defect } = stored;
  const equivalentTexts = [...new Set([...complete.equivalentTexts, ...stored.equivalentTexts])];
  return { schema, equivalentTexts, isUnportable: lossyText !== text, mistake, defect, spellings };
}

/** @param forms the first is the form to store */
function describe(source: Source, forms: readonly Form[]): Canonical & { readonly canonicalText: string } {
  const strict = attempt(() => parseSchema(source.type, source));
  const mistake = strict instanceof SchemaError ? strict.message : null;
  const parsed = strict instanceof SchemaError ? parse(source) : strict;
  const { canonicalText, defect } = parsed;
  const usable = defect === null ? forms : (['canonical'] as const);
  const spellings = usable.map((form) => ({ form, value: FORMS[form](parsed) }));
  const { form, value: plain } = spellings[0] ?? { form: 'canonical', value: canonicalText };
  // Confluent's lookups and GUIDs depend on the default JSON names, so they are stored.
  const schema = ifStorable(() => parsed.textWithJsonNames?.(form === 'normalized')) ?? plain;
  if (schema !== plain) spellings.unshift({ form, value: schema });
  const equivalentTexts = source.type === 'PROTOBUF' ? [...new Set([schema, plain])] : [];
  return { schema, equivalentTexts, canonicalText, mistake, defect, spellings };
}

function ifStorable(print: () => string | undefined): string | undefined {
  const text = attempt(print);
  return typeof text === 'string' && Buffer.byteLength(text) <= MAX_SCHEMA_BYTES ? text : undefined;
}

/** Omits the forms that a schema lacks because of a defect or its size. */
function spell(parsed: ParsedSchema, forms: readonly Form[]): Spelling[] {
  return forms.flatMap((form) => {
    const value = attempt(() => FORMS[form](parsed));
    return value instanceof SchemaError ? [] : { form, value };
  });
}

function parse(source: Source): ParsedSchema {
  return parseStoredSchema(source.type, source);
}
