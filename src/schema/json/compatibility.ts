/**
 * Decides whether a JSON Schema accepts the data of another. The rules and their names are those of
 * Confluent's strict policy, extended to every keyword that constrains a value. What they cannot prove is
 * incompatible, with three lenient rules: a default fills a required property, open objects lack the
 * properties that the writer does not declare, and Kafka Connect's bytes may change their type.
 */
import type { Budget } from '../budget.ts';
import {
  checkComparisonDepth,
  comparisonBudget,
  incompatibilityMessage,
  MAX_INCOMPATIBILITIES,
  PairMap,
} from '../comparison.ts';
import { SchemaError } from '../format.ts';
import { printJson } from '../json-tree.ts';
import { compareArrays, compareObjects } from './container-rules.ts';
import { DeclarationIndex } from './declarations.ts';
import { COMPATIBLE, type Comparer, type Differences, difference } from './difference.ts';
import { admitsNonObjects, areDistinct, commonShape } from './overlap.ts';
import { UnsupportedPatternError } from './pattern.ts';
import { type CombinedShape, type Shape, shapeOf } from './shape.ts';
import { annotation, JSON_TYPES, type Subschema } from './subschema.ts';
import { allSubschemas, hasEndlessCycle } from './traversal.ts';
import { added, changed, compareEnums, compareNumberKeywords, compareStringKeywords } from './value-rules.ts';

export function findIncompatibilities(reader: Subschema, writer: Subschema): string[] {
  try {
    return compareRoots(writer, reader, comparisonBudget()).map(({ type, path, description }) =>
      incompatibilityMessage(type, `${description} (path '#${path || '/'}')`),
    );
  } catch (error) {
    throw error instanceof UnsupportedPatternError ? new SchemaError('SCHEMA_INVALID', error.message) : error;
  }
}

function compareRoots(writer: Subschema, reader: Subschema, budget: Budget): Differences {
  const [written, read] = [allSubschemas(writer, budget), allSubschemas(reader, budget)];
  if (
    hasEndlessCycle(read) &&
    !(hasEndlessCycle(written) && printJson(writer.source) === printJson(reader.source))
  )
    return difference('REFERENCE_CYCLE', '', 'The reader schema applies a subschema to one value endlessly');
  const selecting = new Set(
    [...written, ...read].flatMap(({ dynamicRef }) => [...(dynamicRef?.candidates.keys() ?? [])]),
  );
  const strict = new Comparison(budget, selecting, null);
  const lenient = new Comparison(budget, selecting, {
    strict,
    declarations: new DeclarationIndex(writer, budget),
  });
  return lenient.run(shapeOf(writer), shapeOf(reader));
}

interface Leniency {
  /** Compares conditions, as in `not` and `if`, where accepting a value leniently would reject another. */
  readonly strict: Comparison;
  /** Of the writer. */
  readonly declarations: DeclarationIndex;
}

/** A pair whose comparison is in progress. A recursive use assumes that it is compatible. */
interface Pending {
  isAssumed: boolean;
}

class Comparison implements Comparer {
  readonly budget: Budget;
  /** The URIs of the resources that select the target of a dynamic reference once they are entered. */
  readonly #selecting: ReadonlySet<string>;
  readonly #leniency: Leniency | null;
  readonly #incompatible = new PairMap<Shape, Differences>();
  /** The pairs of this pass that are in progress or compatible. */
  #visited = new PairMap<Shape, Pending>();
  #hasWrongAssumption = false;
  #depth = 0;

  constructor(budget: Budget, selecting: ReadonlySet<string>, leniency: Leniency | null) {
    this.budget = budget;
    this.#selecting = selecting;
    this.#leniency = leniency;
  }

  get isLenient(): boolean {
    return this.#leniency !== null;
  }

  /** A wrong assumption can only hide differences, so passes repeat until one finds some or assumes right. */
  run(writer: Shape, reader: Shape): Differences {
    for (;;) {
      const differences = this.#compareShapes(writer, reader);
      if (!this.#hasWrongAssumption) return differences;
      this.#visited = new PairMap();
      this.#hasWrongAssumption = false;
      if (differences.length > 0) return differences;
    }
  }

  implies(first: Subschema, second: Subschema): boolean {
    return this.#implies(shapeOf(first), shapeOf(second));
  }

  compare(writer: Subschema, reader: Subschema, path: string): Differences {
    const differences = this.#compareShapes(shapeOf(writer), shapeOf(reader));
    this.budget.spend(differences.length);
    return differences.map((nested) => ({ ...nested, path: path + nested.path }));
  }

  #accepts(writer: Shape, reader: Shape): boolean {
    return this.#compareShapes(writer, reader).length === 0;
  }

  #implies(first: Shape, second: Shape): boolean {
    if (this.#leniency === null) return this.#accepts(first, second);
    const { strict } = this.#leniency;
    strict.#depth = this.#depth;
    return strict.run(first, second).length === 0;
  }

  #compareShapes(writer: Shape, reader: Shape): Differences {
    this.budget.spend();
    const known = this.#incompatible.get(writer, reader);
    if (known !== undefined) return known;
    const visited = this.#visited.get(writer, reader);
    if (visited !== undefined) {
      visited.isAssumed = true;
      return COMPATIBLE;
    }
    const pending: Pending = { isAssumed: false };
    this.#visited.set(writer, reader, pending);
    checkComparisonDepth(++this.#depth);
    const differences = this.#compareNew(writer, reader).slice(0, MAX_INCOMPATIBILITIES);
    this.#depth--;
    if (differences.length === 0) return COMPATIBLE;
    this.#incompatible.set(writer, reader, differences);
    this.#hasWrongAssumption ||= pending.isAssumed;
    return differences;
  }

  #compareNew(writer: Shape, reader: Shape): Differences {
    if (writer.kind === 'false' || reader.kind === 'empty') return COMPATIBLE;
    if (this.#changesDynamicScope(writer.schema, reader.schema)) return changed('dynamicRef');
    if (writer.kind === 'ref' || reader.kind === 'ref')
      return this.#compareShapes(follow(writer), follow(reader));
    if (writer.kind === 'combined' && reader.kind === 'combined') {
      const differences = this.#compareCombined(writer, reader);
      return differences.length > 0 && this.#isAnOption(writer, reader) ? COMPATIBLE : differences;
    }
    if (reader.kind === 'combined' && this.#isAnOption(writer, reader)) return COMPATIBLE;
    if (writer.kind === 'combined' && (writer.combinator === 'allOf' || writer.options.length === 1)) {
      if (writer.options.some((option) => this.#accepts(option, reader))) return COMPATIBLE;
    }
    if (
      isTyped(writer) &&
      isTyped(reader) &&
      writer.schema.type === undefined &&
      reader.schema.type !== undefined
    )
      return difference('TYPE_NARROWED', '', `The type changed from any to ${reader.kind}`);
    if (isNumeric(writer) && isNumeric(reader)) {
      const keywords = compareNumberKeywords(writer.schema, reader.schema);
      if (writer.kind === 'integer' || reader.kind === 'number') return keywords;
      return [...keywords, ...difference('TYPE_NARROWED', '', 'The type changed from number to integer')];
    }
    if (writer.kind === reader.kind) return this.#compareKeywords(writer.kind, writer.schema, reader.schema);
    // Kafka Connect has changed the JSON type that it uses for bytes.
    if (
      this.isLenient &&
      [writer, reader].every(({ schema }) => annotation(schema, 'connect.type') === 'bytes')
    )
      return COMPATIBLE;
    return difference('TYPE_CHANGED', '', `The type changed from ${describe(writer)} to ${describe(reader)}`);
  }

  #compareKeywords(kind: Shape['kind'], writer: Subschema, reader: Subschema): Differences {
    switch (kind) {
      case 'string':
        return compareStringKeywords(writer, reader);
      case 'enum':
        return compareEnums(writer, reader, this.budget);
      case 'conditional':
        return this.#compareConditionals(writer.applicators, reader.applicators);
      case 'dynamic':
        return this.#compareDynamicRefs(writer, reader);
      case 'object':
        return compareObjects(writer, reader, this);
      case 'array':
        return compareArrays(writer, reader, this);
      case 'not': {
        const [before, after] = [writer.applicators.not as Subschema, reader.applicators.not as Subschema];
        if (this.implies(after, before)) return COMPATIBLE;
        return difference('NOT_TYPE_EXTENDED', '/not', 'The reader schema excludes more values');
      }
      case 'null':
      case 'boolean':
        return COMPATIBLE;
      default:
        throw new Error(`No rule compares two shapes of the kind ${kind}`);
    }
  }

  #changesDynamicScope(writer: Subschema, reader: Subschema): boolean {
    const [before, after] = [writer.scope.baseUri, reader.scope.baseUri];
    return before !== after && (this.#selecting.has(before) || this.#selecting.has(after));
  }

  /** Both schemas have entered the same resources, so they select corresponding targets. */
  #compareDynamicRefs({ dynamicRef: before }: Subschema, { dynamicRef: after }: Subschema): Differences {
    if (before === undefined || before.candidates.size !== after?.candidates.size)
      return changed('dynamicRef');
    const differences = [...before.candidates].flatMap(([uri, written]) => {
      const read = after.candidates.get(uri);
      return read === undefined ? changed('dynamicRef') : this.compare(written, read, '');
    });
    return differences.length > 0 ? differences : this.compare(before.initial, after.initial, '');
  }

  #compareConditionals(before: Subschema['applicators'], after: Subschema['applicators']): Differences {
    const [first, second] = [before.if as Subschema, after.if as Subschema];
    if (!this.implies(first, second) || !this.implies(second, first)) return changed('if');
    return (['then', 'else'] as const).flatMap((keyword) => {
      const [written, read] = [before[keyword], after[keyword]];
      if (read === undefined) return COMPATIBLE;
      return written === undefined ? added(keyword) : this.compare(written, read, `/${keyword}`);
    });
  }

  /** Whether one option of the reader accepts all of the writer's data, and that suffices. */
  #isAnOption(writer: Shape, { combinator, options }: CombinedShape): boolean {
    if (combinator === 'allOf' && options.length !== 1) return false;
    const index = options.findIndex((option) => this.#accepts(writer, option));
    if (index < 0 || combinator !== 'oneOf') return index >= 0;
    const declared = this.#leniency?.declarations.at(writer.schema) ?? null;
    const context = { declared, isObject: writer.schema.type === 'object' };
    return options.every(
      (option, other) => other === index || areDistinct(writer, option, context, this.budget),
    );
  }

  #compareCombined(writer: CombinedShape, reader: CombinedShape): Differences {
    const [before, after] = [writer.options.length, reader.options.length];
    // An empty `allOf` accepts everything, and the other empty lists nothing.
    if (before === 0 || after === 0) {
      const isCompatible =
        (before === 0 && writer.combinator !== 'allOf') || (after === 0 && reader.combinator === 'allOf');
      return isCompatible ? COMPATIBLE : changed(reader.combinator);
    }
    const isAllowed =
      writer.combinator === reader.combinator ||
      reader.combinator === 'anyOf' ||
      (before === 1 && (after === 1 || reader.combinator === 'oneOf')) ||
      (after === 1 && writer.combinator === 'allOf');
    if (!isAllowed)
      return difference('COMBINED_TYPE_CHANGED', '', `${writer.combinator} became ${reader.combinator}`);
    const differences: Differences[] = [];
    if (before < after && reader.combinator === 'allOf') {
      differences.push(
        difference('PRODUCT_TYPE_EXTENDED', '', 'The reader schema combines more constraints'),
      );
    }
    if (before > after && writer.combinator !== 'allOf') {
      differences.push(difference('SUM_TYPE_NARROWED', '', 'The reader schema has fewer alternatives'));
    }
    const owners = this.#match(writer.options, reader.options);
    if (owners.size < Math.min(before, after)) {
      const description = `The subschemas of ${reader.combinator} cannot be paired with compatible ones`;
      differences.push(difference('COMBINED_TYPE_SUBSCHEMAS_CHANGED', '', description));
    } else if (reader.combinator === 'oneOf' && this.#gainsOverlap(writer, reader.options, owners)) {
      const description = 'Data of one alternative of oneOf may also match a new or extended one';
      differences.push(difference('SUM_TYPE_OVERLAPS', '', description));
    }
    return differences.flat();
  }

  /** An option that accepts nothing new cannot match data that was valid under another. */
  #gainsOverlap(
    writer: CombinedShape,
    readers: readonly Shape[],
    owners: ReadonlyMap<number, Shape>,
  ): boolean {
    return readers.some((reader, index) => {
      const owner = owners.get(index);
      if (owner !== undefined && this.#implies(reader, owner)) return false;
      return owners
        .entries()
        .some(([other, option]) => other !== index && this.#overlaps(writer, option, reader));
    });
  }

  /** Whether data that is valid under an option of the writer may match `reader`. */
  #overlaps({ schema, combinator, options }: CombinedShape, option: Shape, reader: Shape): boolean {
    // What matches two options of `oneOf` was never valid.
    const hasRival = (matches: (rival: Shape) => boolean): boolean =>
      combinator === 'oneOf' &&
      options.some((rival) => {
        this.budget.spend();
        return rival !== option && matches(rival);
      });
    const declared = this.#leniency?.declarations.at(
      schema,
      combinator === 'oneOf' ? [option.schema] : undefined,
    );
    const isObject = schema.type === 'object' || (admitsNonObjects(option) && hasRival(admitsNonObjects));
    if (areDistinct(option, reader, { declared: declared ?? null, isObject }, this.budget)) return false;
    // For example, event types with optional fields all match `{}`.
    const common = commonShape(option, reader, this.budget);
    return common === null || !hasRival((rival) => this.#implies(common, rival));
  }

  /** Finds a maximum matching with augmenting paths. Maps a reader's index to a writer it accepts. */
  #match(writers: readonly Shape[], readers: readonly Shape[]): Map<number, Shape> {
    const owners = new Map<number, Shape>();
    const assign = (writer: Shape, start: number, tried: Set<number>): boolean => {
      // Options rarely move, so free ones near the same position come first.
      for (const wantsFree of [true, false]) {
        for (let offset = 0; offset < readers.length; offset++) {
          this.budget.spend();
          const index = (start + offset) % readers.length;
          const owner = owners.get(index);
          if ((owner === undefined) !== wantsFree || tried.has(index)) continue;
          if (!this.#accepts(writer, readers[index] as Shape)) continue;
          checkComparisonDepth(++this.#depth);
          const isAvailable = owner === undefined || assign(owner, start, tried.add(index));
          this.#depth--;
          if (!isAvailable) continue;
          owners.set(index, writer);
          return true;
        }
      }
      return false;
    };
    for (const [index, writer] of writers.entries()) assign(writer, index, new Set());
    return owners;
  }
}

function follow(shape: Shape): Shape {
  return shape.kind === 'ref' ? shapeOf(shape.target) : shape;
}

function isTyped({ kind }: Shape): boolean {
  return JSON_TYPES.some((type) => type === kind);
}

function isNumeric(shape: Shape): boolean {
  return shape.kind === 'number' || shape.kind === 'integer';
}

function describe(shape: Shape): string {
  if (shape.kind === 'combined') return shape.combinator;
  return shape.kind === 'empty' ? 'any' : shape.kind;
}
