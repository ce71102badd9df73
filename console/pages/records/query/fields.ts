/** Discovers the fields of a topic and their frequent values from a sample of its records. */
import type { TopicRecord } from '../../../../src/gateway/api/records/model.ts';
import { isJson } from '../encodings.ts';
import type { Token } from '../text/document.ts';
import { tokenizeJson } from '../text/json-tokens.ts';

const MAX_SAMPLED_CHARS = 8_192;
const MAX_SAMPLED_FIELDS = 300;
const MAX_DEPTH = 8;
const MAX_SUGGESTION_CHARS = 200;

/** CEL's reserved words cannot follow a dot. */
const RESERVED =
  /^(true|false|null|in|as|break|const|continue|else|for|function|if|import|let|loop|package|namespace|return|var|void|while)$/;

/** The names below a variable. Null stands for any element of an array. */
export type FieldSteps = readonly (string | null)[];
type FieldType = 'string' | 'number' | 'boolean' | 'null';

export interface SampledField {
  /** Such as `value.items[].sku`. */
  readonly name: string;
  readonly root: 'key' | 'value' | 'headers';
  readonly steps: FieldSteps;
  readonly types: Set<FieldType>;
  /** The number of occurrences of each value. */
  readonly counts: Map<string, number>;
}

interface Leaf {
  readonly steps: FieldSteps;
  readonly type: FieldType;
  readonly text: string;
}

export function sampleFields(
  records: readonly Pick<TopicRecord, 'key' | 'value' | 'headers'>[],
): SampledField[] {
  const fields = new Map<string, SampledField>();
  const add = (root: SampledField['root'], { steps, type, text }: Leaf): void => {
    const name = pathOf(root, steps);
    if (!fields.has(name) && fields.size === MAX_SAMPLED_FIELDS) return;
    const field: SampledField = fields.get(name) ?? {
      name,
      root,
      steps,
      types: new Set(),
      counts: new Map(),
    };
    fields.set(name, field);
    field.types.add(type);
    if (type !== 'null' && text.length <= MAX_SUGGESTION_CHARS)
      field.counts.set(text, (field.counts.get(text) ?? 0) + 1);
  };
  for (const record of records) {
    for (const root of ['value', 'key'] as const) {
      const payload = record[root];
      if (payload === null || !isJson(payload)) continue;
      for (const leaf of leavesOf(payload.data)) add(root, leaf);
    }
    for (const { key, value } of record.headers)
      add('headers', { steps: [key], type: value === null ? 'null' : 'string', text: value?.data ?? '' });
  }
  return [...fields.values()];
}

/** The most frequent first. */
export function suggestedValues({ counts }: SampledField): string[] {
  return [...counts].sort(([, a], [, b]) => b - a).map(([value]) => value);
}

/** A CEL expression, unless a step is null. */
export function pathOf(variable: string, steps: FieldSteps): string {
  const selectors = steps.map((step) => {
    if (step === null) return '[]';
    return /^[A-Za-z_]\w*$/.test(step) && !RESERVED.test(step) ? `.${step}` : `[${JSON.stringify(step)}]`;
  });
  return variable + selectors.join('');
}

/** Works on tokens, because a listed payload may be truncated and `JSON.parse` rounds large numbers. */
function* leavesOf(json: string): Generator<Leaf> {
  const steps: (string | null)[] = [];
  // The last token is either a closing bracket or possibly incomplete.
  for (const token of tokenizeJson(json.slice(0, MAX_SAMPLED_CHARS)).slice(0, -1)) {
    const { kind, text } = token;
    if (text === '{' || text === '[') steps.push(null);
    else if (text === '}' || text === ']') steps.pop();
    else if (kind === 'key') steps.splice(-1, 1, unquote(text));
    else if (kind === 'plain') return;
    else if (kind !== 'punctuation' && steps.length <= MAX_DEPTH) yield leafOf([...steps], token);
  }
}

function leafOf(steps: FieldSteps, { kind, text }: Token): Leaf {
  if (kind === 'string') return { steps, type: 'string', text: unquote(text) };
  if (kind === 'number') return { steps, type: 'number', text };
  return { steps, type: text === 'null' ? 'null' : 'boolean', text };
}

function unquote(literal: string): string {
  try {
    return JSON.parse(literal) as string;
  } catch {
    return literal.slice(1, -1);
  }
}
