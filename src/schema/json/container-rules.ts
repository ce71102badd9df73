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
import { shapeOf } from './shape.ts';
import { annotation, type Subschema } from './subschema.ts';
import { added, compareBounds, typePrefix } from './value-rules.ts';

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
      const model = propertyModel(reader, name, comparer);
      differences.push(removedMember({ noun: 'property', path, schema }, model, comparer));
      continue;
    }
    if (needsValue(reader, name) && !writer.required?.has(name)) {
      const description = 'The property became required and has no default';
      differences.push(difference('REQUIRED_ATTRIBUTE_ADDED', propertyPath('required', name), description));
    }
    differences.push(comparer.compare(schema, updated, path));
  }
  for (const [name, schema] of reader.properties ?? []) {
    if (!writer.properties?.has(name))
      differences.push(addedProperty(name, schema, { writer, reader }, comparer));
  }
  return [
    ...differences.flat(),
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
    ...compareBounds(arrayLimits(writer), arrayLimits(reader), bounds),
    ...(reader.uniqueItems && !writer.uniqueItems ? added('uniqueItems') : COMPATIBLE),
  ];
}

function needsValue(object: Subschema, name: string): boolean {
  const property = object.properties?.get(name);
  return (
    object.required?.has(name) === true &&
    property !== undefined &&
    annotation(property, 'default') === undefined
  );
}

function addedProperty(
  name: string,
  schema: Subschema,
  { writer, reader }: { writer: Subschema; reader: Subschema },
  comparer: Comparer,
): Differences {
  const member: Member = { noun: 'property', path: propertyPath('properties', name), schema };
  const model = propertyModel(writer, name, comparer);
  const isMandatory = needsValue(reader, name);
  if (model === 'open') {
    const prefix = reader.required?.has(name) ? 'REQUIRED_PROPERTY' : 'OPTIONAL_PROPERTY';
    const hasDefault = reader.required?.has(name) && !isMandatory;
    return addedToOpenModel(member, hasDefault ? `${prefix}_WITH_DEFAULT` : prefix);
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

function propertyModel(object: Subschema, name: string, { budget }: Comparer): ContentModel {
  budget.spend();
  for (const [pattern, schema] of object.patternProperties ?? []) {
    // A timeout would make the verdict depend on the machine's load. The caller limits the CPU time instead.
    if (pattern.test(name, (steps) => budget.spend(steps), null)) return schema;
  }
  const model = contentModel(
    object.applicators.additionalProperties,
    object.applicators.unevaluatedProperties,
  );
  // Confluent treats a name that none of the patterns matches as forbidden.
  return model === 'open' && (object.patternProperties?.size ?? 0) > 0 ? 'closed' : model;
}

function contentModel(additional: Subschema | undefined, unevaluated: Subschema | undefined): ContentModel {
  if (additional !== undefined && additional.source !== true) {
    return additional.source === false ? 'closed' : additional;
  }
  if (unevaluated === undefined || shapeOf(unevaluated).kind === 'empty') return 'open';
  return unevaluated.source === false ? 'closed' : unevaluated;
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
  keyword: 'unevaluatedProperties' | 'unevaluatedItems',
  writer: Subschema,
  reader: Subschema,
  comparer: Comparer,
): Differences {
  const [before, after] = [writer.applicators[keyword], reader.applicators[keyword]];
  if (after === undefined || before?.source === false) return COMPATIBLE;
  if (before === undefined || after.source === false) return restricted(keyword, after);
  if (shapeOf(after).kind === 'empty') return COMPATIBLE;
  return shapeOf(before).kind === 'empty'
    ? restricted(keyword, after)
    : comparer.compare(before, after, `/${keyword}`);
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
  const itemModel = ({ applicators }: Subschema): ContentModel =>
    contentModel(applicators.additionalItems, applicators.unevaluatedItems);
  return (before.length > after.length ? before : after).flatMap((schema, index) => {
    const member: Member = { noun: 'item', path: `/items/${index}`, schema };
    const [written, read] = [before[index], after[index]];
    if (read === undefined) return removedMember(member, itemModel(reader), comparer);
    if (written !== undefined) return comparer.compare(written, read, member.path);
    const model = itemModel(writer);
    return model === 'open' ? addedToOpenModel(member, 'ITEM') : addedToUnopenModel(member, model, comparer);
  });
}

/** `minContains` and `maxContains` apply only together with `contains`. */
function arrayLimits({ limits, applicators }: Subschema): Parameters<typeof compareBounds>[0] {
  if (applicators.contains !== undefined) return { minContains: new JsonNumber('1'), ...limits };
  return { ...limits, minContains: undefined, maxContains: undefined };
}
