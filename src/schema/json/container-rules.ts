/**
 * The compatibility rules for objects and arrays. They depend on the content model, which says what may
 * appear besides the declared properties or tuple items: anything (open), nothing (closed), or values that
 * match a schema (partially open).
 */
import { JsonNumber } from '../json-tree.ts';
import {
  COMPATIBLE,
  type Comparer,
  type Differences,
  difference,
  propertyPath,
  setChange,
} from './difference.ts';
import { indirectSelectors, type Selector, type UnevaluatedKeyword } from './evaluated.ts';
import type { Pattern } from './pattern.ts';
import { shapeOf } from './shape.ts';
import { annotation, type Subschema } from './subschema.ts';
import { added, changed, compareBounds, typePrefix } from './value-rules.ts';

/** For a partially open model, the schema that an undeclared member must match. */
type ContentModel = 'open' | 'closed' | Subschema;

interface Member {
  readonly noun: 'property' | 'item';
  readonly path: string;
  readonly schema: Subschema;
}

export function compareObjects(writer: Subschema, reader: Subschema, comparer: Comparer): Differences {
  const differences: Differences[] = [];
  for (const [name, schema] of writer.properties ?? []) {
    const path = propertyPath('properties', name);
    const updated = reader.properties?.get(name);
    if (updated === undefined) {
      const { additionalProperties, unevaluatedProperties } = reader.applicators;
      const model =
        patternFor(reader, name, comparer) ?? contentModel(additionalProperties ?? unevaluatedProperties);
      differences.push(removedMember({ noun: 'property', path, schema }, model, comparer));
      continue;
    }
    if (needsValue(reader, name, comparer) && !writer.required?.has(name))
      differences.push(becameRequired(name));
    differences.push(comparer.compare(schema, updated, path));
  }
  for (const [name, schema] of reader.properties ?? []) {
    if (!writer.properties?.has(name))
      differences.push(addedProperty(name, schema, { writer, reader }, comparer));
  }
  return [
    ...differences.flat(),
    ...compareUndeclaredRequired(writer, reader, comparer),
    ...comparePatterns(writer, reader, comparer),
    ...compareOptional('propertyNames', writer, reader, comparer),
    ...compareDependencies(writer, reader, comparer),
    ...compareAdditional('additionalProperties', writer, reader, comparer),
    ...compareUnevaluated('unevaluatedProperties', writer, reader, comparer),
    ...compareBounds(writer.limits, reader.limits, ['maxProperties', 'minProperties']),
  ];
}

export function compareArrays(writer: Subschema, reader: Subschema, comparer: Comparer): Differences {
  const bounds = ['maxItems', 'minItems', 'maxContains', 'minContains'] as const;
  return [
    ...compareItems(writer.applicators.items, reader.applicators.items, comparer),
    ...compareTuples(writer, reader, comparer),
    ...compareAdditional('additionalItems', writer, reader, comparer),
    ...compareUnevaluated('unevaluatedItems', writer, reader, comparer),
    ...compareContains(writer, reader, comparer),
    ...compareBounds(arrayLimits(writer), arrayLimits(reader), bounds),
    ...(reader.uniqueItems && !writer.uniqueItems ? added('uniqueItems') : COMPATIBLE),
  ];
}

function compareUndeclaredRequired(writer: Subschema, reader: Subschema, { budget }: Comparer): Differences {
  budget.spend(reader.required?.size ?? 0);
  return [...(reader.required ?? [])]
    .filter((name) => !reader.properties?.has(name) && !writer.required?.has(name))
    .flatMap(becameRequired);
}

function becameRequired(name: string): Differences {
  const description = 'The property became required and has no default';
  return difference('REQUIRED_ATTRIBUTE_ADDED', propertyPath('required', name), description);
}

/** Patterns are matched by their text. Any two different ones may overlap. */
function comparePatterns(writer: Subschema, reader: Subschema, comparer: Comparer): Differences {
  const [before, after] = [patternsOf(writer), patternsOf(reader)];
  comparer.budget.spend(before.size + after.size);
  const differences: Differences[] = [];
  for (const [source, schema] of before) {
    const member: Member = { noun: 'property', path: propertyPath('patternProperties', source), schema };
    const updated = after.get(source);
    const { additionalProperties, unevaluatedProperties } = reader.applicators;
    differences.push(
      updated === undefined
        ? removedMember(member, contentModel(additionalProperties ?? unevaluatedProperties), comparer)
        : comparer.compare(schema, updated, member.path),
    );
  }
  for (const [pattern, schema] of reader.patternProperties ?? []) {
    if (before.has(pattern.source)) continue;
    const member: Member = {
      noun: 'property',
      path: propertyPath('patternProperties', pattern.source),
      schema,
    };
    const model = writtenModel(writer, 'unevaluatedProperties', null, comparer);
    differences.push(
      model === 'open'
        ? addedToOpenModel(member, 'PATTERN_PROPERTY')
        : addedToUnopenModel(member, model, comparer),
    );
    const declared = [...(writer.properties ?? [])].filter(([name]) => matches(pattern, name, comparer));
    for (const [, written] of [...declared, ...before])
      differences.push(comparer.compare(written, schema, member.path));
  }
  return differences.flat();
}

function patternsOf({ patternProperties = new Map() }: Subschema): Map<string, Subschema> {
  return new Map(patternProperties.entries().map(([{ source }, schema]) => [source, schema]));
}

/** Compares a keyword whose absence allows everything. */
function compareOptional(
  keyword: 'propertyNames' | 'contains',
  writer: Subschema,
  reader: Subschema,
  comparer: Comparer,
): Differences {
  const [before, after] = [writer.applicators[keyword], reader.applicators[keyword]];
  if (after === undefined || shapeOf(after).kind === 'empty') return COMPATIBLE;
  if (keyword === 'propertyNames' && admitsEveryString(after)) return COMPATIBLE;
  return before === undefined ? added(keyword) : comparer.compare(before, after, `/${keyword}`);
}

/** Zod writes `propertyNames: {"type": "string"}` for every map. */
function admitsEveryString(schema: Subschema): boolean {
  const { pattern, format, limits } = schema;
  return (
    shapeOf(schema).kind === 'string' &&
    (pattern ?? format ?? limits.minLength ?? limits.maxLength) === undefined
  );
}

/** With `maxContains`, matching more items is as incompatible as matching fewer. */
function compareContains(writer: Subschema, reader: Subschema, comparer: Comparer): Differences {
  const differences = compareOptional('contains', writer, reader, comparer);
  const [before, after] = [writer.applicators.contains, reader.applicators.contains];
  if (before === undefined || after === undefined || reader.limits.maxContains === undefined)
    return differences;
  return comparer.implies(after, before) ? differences : changed('contains');
}

function needsValue(object: Subschema, name: string, { isLenient }: Comparer): boolean {
  const property = object.properties?.get(name);
  return (
    object.required?.has(name) === true &&
    property !== undefined &&
    (!isLenient || annotation(property, 'default') === undefined)
  );
}

function addedProperty(
  name: string,
  schema: Subschema,
  { writer, reader }: { writer: Subschema; reader: Subschema },
  comparer: Comparer,
): Differences {
  const member: Member = { noun: 'property', path: propertyPath('properties', name), schema };
  const model =
    patternFor(writer, name, comparer) ?? writtenModel(writer, 'unevaluatedProperties', name, comparer);
  const isMandatory = needsValue(reader, name, comparer) && !writer.required?.has(name);
  if (model === 'open') {
    const prefix = reader.required?.has(name) ? 'REQUIRED_PROPERTY' : 'OPTIONAL_PROPERTY';
    const hasDefault = reader.required?.has(name) && !needsValue(reader, name, comparer);
    const differences = addedToOpenModel(member, hasDefault ? `${prefix}_WITH_DEFAULT` : prefix);
    return isMandatory && differences.length === 0 ? becameRequired(name) : differences;
  }
  const uncovered = addedToUnopenModel(member, model, comparer);
  if (!isMandatory) return uncovered;
  const description = 'The reader schema adds a required property that has no default';
  return [
    ...uncovered,
    ...difference('REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL', member.path, description),
  ];
}

function addedToOpenModel({ noun, path, schema }: Member, prefix: string): Differences {
  if (shapeOf(schema).kind === 'empty') return COMPATIBLE;
  const description = `The reader constrains this ${noun}, which the writer's open content model does not`;
  return difference(`${prefix}_ADDED_TO_OPEN_CONTENT_MODEL`, path, description);
}

function addedToUnopenModel(member: Member, model: 'closed' | Subschema, comparer: Comparer): Differences {
  if (model === 'closed') return COMPATIBLE;
  const description = `The added ${member.noun} rejects values that the writer's content model allows`;
  return notCovered(member, 'ADDED', comparer.compare(model, member.schema, member.path), description);
}

function removedMember(member: Member, model: ContentModel, comparer: Comparer): Differences {
  const { noun, path, schema } = member;
  if (model === 'open' || (model === 'closed' && schema.source === false)) return COMPATIBLE;
  if (model === 'closed') {
    const description = `The reader schema has a closed content model and lacks this ${noun}`;
    return difference(`${noun.toUpperCase()}_REMOVED_FROM_CLOSED_CONTENT_MODEL`, path, description);
  }
  const description = `The reader's content model rejects values of the removed ${noun}`;
  return notCovered(member, 'REMOVED', comparer.compare(schema, model, path), description);
}

function notCovered(member: Member, change: string, causes: Differences, description: string): Differences {
  if (causes.length === 0) return COMPATIBLE;
  const type = `${member.noun.toUpperCase()}_${change}_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL`;
  return [...causes, ...difference(type, member.path, description)];
}

function patternFor(object: Subschema, name: string, comparer: Comparer): Subschema | undefined {
  comparer.budget.spend();
  return object.patternProperties?.entries().find(([pattern]) => matches(pattern, name, comparer))?.[1];
}

function matches(pattern: Pattern, name: string, { budget }: Comparer): boolean {
  // A timeout would make the verdict depend on the machine's load. The caller limits the CPU time instead.
  return pattern.test(name, (steps) => budget.spend(steps), null);
}

/** @param rest the subschema for undeclared members */
function contentModel(rest: Subschema | undefined): ContentModel {
  if (rest === undefined || shapeOf(rest).kind === 'empty') return 'open';
  return rest.source === false ? 'closed' : rest;
}

/**
 * Returns what the writer's data may have as an undeclared member.
 * @param member null for any
 */
function writtenModel(
  writer: Subschema,
  keyword: UnevaluatedKeyword,
  member: string | null,
  { budget }: Comparer,
): ContentModel {
  const { additionalProperties, additionalItems, items, [keyword]: unevaluated } = writer.applicators;
  const rest = keyword === 'unevaluatedItems' ? (additionalItems ?? items) : additionalProperties;
  if (rest !== undefined || unevaluated === undefined) return contentModel(rest);
  const mayBeEvaluated = indirectSelectors(writer, keyword, budget).some(
    (selector) => member === null || (selector.member ?? member) === member,
  );
  return mayBeEvaluated ? 'open' : contentModel(unevaluated);
}

function compareDependencies(writer: Subschema, reader: Subschema, comparer: Comparer): Differences {
  const arrays = [...(reader.dependentRequired ?? [])].flatMap(([name, names]) => {
    comparer.budget.spend();
    const before = writer.dependentRequired?.get(name);
    const change = before === undefined ? 'ADDED' : setChange(before, names, comparer.budget);
    if (change === null || change === 'NARROWED') return COMPATIBLE;
    const description = 'The reader schema requires more properties along with this one';
    return difference(`DEPENDENCY_ARRAY_${change}`, propertyPath('dependencies', name), description);
  });
  const schemas = [...(reader.dependentSchemas ?? [])].flatMap(([name, schema]) => {
    comparer.budget.spend();
    const before = writer.dependentSchemas?.get(name);
    const path = propertyPath('dependencies', name);
    if (before !== undefined) return comparer.compare(before, schema, path);
    return difference('DEPENDENCY_SCHEMA_ADDED', path, 'Only the reader schema has this dependency');
  });
  return [...arrays, ...schemas];
}

function compareAdditional(
  keyword: 'additionalProperties' | 'additionalItems',
  writer: Subschema,
  reader: Subschema,
  comparer: Comparer,
): Differences {
  const [before, after] = [writer.applicators[keyword], reader.applicators[keyword]];
  if (after === undefined || after.source === true || before?.source === false) return COMPATIBLE;
  if (after.source === false || before === undefined || before.source === true)
    return restricted(keyword, after);
  return comparer.compare(before, after, `/${keyword}`);
}

function compareUnevaluated(
  keyword: UnevaluatedKeyword,
  writer: Subschema,
  reader: Subschema,
  comparer: Comparer,
): Differences {
  const [before, after] = [writer.applicators[keyword], reader.applicators[keyword]];
  if (after === undefined || shapeOf(after).kind === 'empty') return COMPATIBLE;
  if (before === undefined || shapeOf(before).kind === 'empty') return restricted(keyword, after);
  // Dropping a member from an open subschema is otherwise compatible, but exposes it to this keyword.
  const kept = Map.groupBy(indirectSelectors(reader, keyword, comparer.budget), ({ key }) => key);
  const isKept = (written: Selector): boolean =>
    kept.get(written.key)?.some((read) => appliesWhenever(read, written, comparer)) === true;
  if (!indirectSelectors(writer, keyword, comparer.budget).every(isKept)) {
    const description = `${keyword} now applies to members that a subschema of the writer evaluates`;
    return difference(`${typePrefix(keyword)}_NARROWED`, `/${keyword}`, description);
  }
  if (before.source === false) return COMPATIBLE;
  return after.source === false ? restricted(keyword, after) : comparer.compare(before, after, `/${keyword}`);
}

function appliesWhenever(read: Selector, written: Selector, comparer: Comparer): boolean {
  return read.guards.every(({ schema, mustMatch }, index) => {
    const before = written.guards[index]?.schema;
    return (
      before !== undefined &&
      (mustMatch ? comparer.implies(before, schema) : comparer.implies(schema, before))
    );
  });
}

function restricted(keyword: string, after: Subschema): Differences {
  const [change, verb] = after.source === false ? ['REMOVED', 'forbids'] : ['NARROWED', 'constrains'];
  return difference(
    `${typePrefix(keyword)}_${change}`,
    `/${keyword}`,
    `Only the reader schema ${verb} ${keyword}`,
  );
}

function compareItems(
  before: Subschema | undefined,
  after: Subschema | undefined,
  comparer: Comparer,
): Differences {
  if (after === undefined || after.source === true) return COMPATIBLE;
  if (before !== undefined) return comparer.compare(before, after, '/items');
  return difference('SCHEMA_ADDED', '/items', 'Only the reader schema constrains the items');
}

function compareTuples(writer: Subschema, reader: Subschema, comparer: Comparer): Differences {
  const [before, after] = [writer.tuple ?? [], reader.tuple ?? []];
  comparer.budget.spend(before.length + after.length);
  const { additionalItems, items, unevaluatedItems } = reader.applicators;
  return (before.length > after.length ? before : after).flatMap((schema, index) => {
    const member: Member = { noun: 'item', path: `/items/${index}`, schema };
    const [written, read] = [before[index], after[index]];
    if (read === undefined)
      return removedMember(member, contentModel(additionalItems ?? items ?? unevaluatedItems), comparer);
    if (written !== undefined) return comparer.compare(written, read, member.path);
    const model = writtenModel(writer, 'unevaluatedItems', String(index), comparer);
    return model === 'open' ? addedToOpenModel(member, 'ITEM') : addedToUnopenModel(member, model, comparer);
  });
}

/** `minContains` and `maxContains` apply only together with `contains`. */
function arrayLimits({ limits, applicators }: Subschema): Parameters<typeof compareBounds>[0] {
  if (applicators.contains !== undefined) return { minContains: new JsonNumber('1'), ...limits };
  return { ...limits, minContains: undefined, maxContains: undefined };
}
