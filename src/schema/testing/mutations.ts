/** Valid schemas, and random changes that often keep them well-formed enough to get past the tokenizers. */
import type { Random } from '../../base/random.ts';
import { type Json, parseJson, printJson } from '../json-tree.ts';

export const AVRO_EXAMPLES = [
  `{"type":"record","name":"Order","namespace":"shop","doc":"d","aliases":["Old","x.Older"],"fields":[
    {"name":"id","type":{"type":"fixed","name":"Id","namespace":"","size":2},"default":"ab"},
    {"name":"next","type":["null","Order","Id"],"default":null,"order":"ignore","aliases":["n"]},
    {"name":"state","type":{"type":"enum","name":"a.State","symbols":["A","B"],"default":"A"},"default":"B"},
    {"name":"rates","type":{"type":"map","values":{"type":"array","items":"float"}},"default":{"k":[1.5]}}]}`,
  `[{"type":"error","name":"E","fields":[{"name":"p","type":"P"},{"name":"d","type":"double","default":1}]},
    {"type":"record","name":"P","fields":[],"z":{"b":1,"a":1e3}},
    {"type":"bytes","scale":2,"logicalType":"decimal","precision":9}]`,
];

export const JSON_EXAMPLES = [
  `{"$id":"urn:order","title":"Order","type":"object","required":["id"],"additionalProperties":false,
    "properties":{"id":{"$ref":"#/definitions/id"},"next":{"oneOf":[{"type":"null"},{"$ref":"#"}]},
    "pair":{"items":[{"enum":[1,"a"]},{"const":1.50}],"additionalItems":true,"maxItems":3}},
    "patternProperties":{"^(?!x)\\\\p{L}+$":{"not":{"multipleOf":0.1}}},"dependencies":{"id":["next"]},
    "definitions":{"id":{"type":["string","integer"],"pattern":"^[a-z]{2,}","minimum":0}}}`,
  `{"$schema":"https://json-schema.org/draft/2020-12/schema","$dynamicAnchor":"node",
    "prefixItems":[{"$dynamicRef":"#node"},{"$ref":"leaf#a"}],"unevaluatedItems":false,
    "if":{"minItems":1},"else":{"allOf":[{"anyOf":[true,{"uniqueItems":true}]}]},
    "$defs":{"leaf":{"$id":"leaf","$anchor":"a","dependentSchemas":{"a":{"exclusiveMaximum":5}}}}}`,
];

const JSON_VALUES = String.raw`null true [] {} 0 -0 -0.0 -1 1e39 1e400 1e-400 12e999999999 9223372036854775808
  "" "." ".a" "a." "a-b" "int" "a.int" "record" "error" "a.error" "map" "NaN" "__proto__" "constructor" "#/%"
  "\ud800" "\u001f" "("`.split(/\s+/);
const TOKENS = String.raw`{ } [ ] ( ) < > ; , . = - : " ' \ // /* 0 -1 0x 08 1e999 536870912 4294967297
  1000000000000000000000000 max to map group option optional repeated stream default json_name map_entry true
  nan oneof extend reserved public weak export a-b __proto__ "" "\xff" "\ud800" é`.split(/\s+/);

export function mutateJson(random: Random, text: string): string {
  const root = parseJson(text, 'SCHEMA_INVALID');
  const nodes = [root];
  for (const node of nodes) if (node instanceof Map || Array.isArray(node)) nodes.push(...node.values());
  const keys = nodes.flatMap((node) => (node instanceof Map ? [...node.keys()] : []));
  const replacement = random.chance(0.5) ? random.pick(JSON_VALUES) : printJson(random.pick(nodes));
  const value: Json = parseJson(replacement, 'SCHEMA_INVALID');
  const target = random.pick(nodes.filter((node) => node instanceof Map || Array.isArray(node)));
  if (Array.isArray(target)) target.splice(random.below(target.length + 1), random.below(2), value);
  else {
    const key = random.pick(['type', ...(random.chance(0.7) ? target.keys() : keys)]);
    if (random.chance(0.2)) target.delete(key);
    else target.set(key, value);
  }
  return printJson(root);
}

/** Replaces, inserts or deletes a token or a line. */
export function mutateText(random: Random, text: string): string {
  const byLine = random.chance(0.3);
  const parts = byLine ? text.split(/^/m) : (text.match(/\s*(?:"(?:\\.|[^"\\])*"|[\w.]+|\S)/g) ?? ['']);
  const part = byLine || random.chance(0.5) ? random.pick(parts) : ` ${random.pick(TOKENS)}`;
  parts.splice(random.below(parts.length), random.chance(0.8) ? 1 : 0, random.chance(0.8) ? part : '');
  return parts.join('');
}

export function mutateBase64(random: Random, text: string): string {
  const bytes = Buffer.from(text, 'base64');
  const index = random.below(bytes.length);
  bytes[index] = random.chance(0.5) ? random.below(256) : bytes.readUInt8(index) ^ (1 << random.below(7));
  return bytes.toString('base64');
}

/** Repeats a part of the text, which exposes deep recursion and superlinear work. */
export function inflate(random: Random, text: string, length: number): string {
  const parts = text.split(random.pick([/(?:)/, /\b/, /(?<=[,;{[])/]));
  const start = random.below(parts.length);
  const span = parts.slice(start, start + random.between(1, 3)).join('');
  return parts.toSpliced(start, 0, span.repeat(length / span.length)).join('');
}
