/**
 * Avro schema resolution, with the verdicts of the Java library's `SchemaCompatibility`. avsc's resolver is
 * not used because its verdicts differ, for example on namespaces and on unions that match only in part.
 */
import type { Budget } from '../budget.ts';
import {
  checkComparisonDepth,
  comparisonBudget,
  incompatibilityMessage,
  MAX_INCOMPATIBILITIES,
  PairMap,
} from '../comparison.ts';
import {
  type AvroType,
  type EnumType,
  type Field,
  isNamed,
  type NamedType,
  type RecordType,
  typeName,
  type UnionType,
} from './types.ts';

/** The writer types that each reader type accepts besides its own. */
const PROMOTIONS: Partial<Record<AvroType['kind'], readonly AvroType['kind'][]>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  bytes: ['string'],
  string: ['bytes'],
};

interface Problem {
  readonly errorType: string;
  /** A JSON pointer into the reader schema, relative to the compared type. */
  readonly path: string;
  readonly description: string;
  readonly additionalInfo: string;
}

type Problems = readonly Problem[];

const NONE: Problems = [];

/** Ends the check. The Java library throws here, which Confluent reports as an incompatibility. */
class AmbiguousAlias extends Error {
  override readonly name = 'AmbiguousAlias';
}

export function findIncompatibilities(reader: AvroType, writer: AvroType): string[] {
  try {
    return new Checker(comparisonBudget())
      .check(reader, writer)
      .map(({ errorType, path, description, additionalInfo }) =>
        incompatibilityMessage(errorType, `${description} (path '${path || '/'}')`, additionalInfo),
      );
  } catch (error) {
    if (error instanceof AmbiguousAlias)
      return [incompatibilityMessage('AMBIGUOUS_FIELD_ALIAS', error.message)];
    throw error;
  }
}

class Checker {
  readonly #budget: Budget;
  readonly #results = new PairMap<AvroType, Problems>();
  #depth = 0;

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  check(reader: AvroType, writer: AvroType): Problems {
    this.#budget.spend();
    const known = this.#results.get(reader, writer);
    if (known !== undefined) return known;
    // A recursive use of the pair counts as compatible; this call reports its problems.
    this.#results.set(reader, writer, NONE);
    checkComparisonDepth(++this.#depth);
    const problems = this.#compare(reader, writer).slice(0, MAX_INCOMPATIBILITIES);
    this.#depth--;
    this.#results.set(reader, writer, problems);
    return problems;
  }

  #checkAt(path: string, reader: AvroType, writer: AvroType): Problems {
    const problems = this.check(reader, writer);
    this.#budget.spend(problems.length);
    return problems.map((nested) => ({ ...nested, path: path + nested.path }));
  }

  #compare(reader: AvroType, writer: AvroType): Problems {
    if (writer.kind === 'union')
      return writer.branches.flatMap((branch) => this.#checkAt('', reader, branch));
    if (reader.kind === 'union') return this.#findBranch(reader, writer);
    if (reader.kind === 'array' && writer.kind === 'array') {
      return this.#checkAt('/items', reader.items, writer.items);
    }
    if (reader.kind === 'map' && writer.kind === 'map') {
      return this.#checkAt('/values', reader.values, writer.values);
    }
    if (reader.kind === writer.kind && isNamed(reader) && isNamed(writer)) {
      return [...this.#compareNames(reader, writer), ...this.#compareDefinitions(reader, writer)];
    }
    if (reader.kind === writer.kind || PROMOTIONS[reader.kind]?.includes(writer.kind)) return NONE;
    const info = `reader type: ${reader.kind.toUpperCase()}, writer type: ${writer.kind.toUpperCase()}`;
    return problem('TYPE_MISMATCH', '', `${typeName(writer)} cannot be read as ${typeName(reader)}`, info);
  }

  #findBranch(reader: UnionType, writer: AvroType): Problems {
    if (reader.branches.some((branch) => this.check(branch, writer).length === 0)) return NONE;
    const name = typeName(writer);
    const missing = problem(
      'MISSING_UNION_BRANCH',
      '',
      `No branch of the reader's union can read ${name}`,
      name,
    );
    // The branch with the same name was probably meant to match, so say why it does not.
    const index = reader.branches.findIndex((branch) => typeName(branch) === name);
    const namesake = reader.branches[index];
    return namesake === undefined ? missing : [...missing, ...this.#checkAt(`/${index}`, namesake, writer)];
  }

  /** Namespaces are ignored, except that an alias must match the writer's full name. */
  #compareNames(reader: NamedType, writer: NamedType): Problems {
    if (reader.name.simple === writer.name.simple) return NONE;
    this.#budget.spend(reader.aliases.length);
    const isAlias = reader.aliases.some(
      // Java never matches an alias in the null namespace if the type itself has a namespace.
      (alias) =>
        alias.full === writer.name.full && (alias.namespace !== null || reader.name.namespace === null),
    );
    if (isAlias) return NONE;
    const description = `${writer.name.full} was renamed to ${reader.name.full} without an alias`;
    return problem('NAME_MISMATCH', '/name', description, `expected: ${writer.name.full}`);
  }

  #compareDefinitions(reader: NamedType, writer: NamedType): Problems {
    if (reader.kind === 'record' && writer.kind === 'record') return this.#compareFields(reader, writer);
    if (reader.kind === 'enum' && writer.kind === 'enum') return this.#compareSymbols(reader, writer);
    if (reader.kind !== 'fixed' || writer.kind !== 'fixed' || reader.size === writer.size) return NONE;
    const info = `expected: ${writer.size}, found: ${reader.size}`;
    return problem('FIXED_SIZE_MISMATCH', '/size', `The size of ${reader.name.full} changed`, info);
  }

  #compareSymbols(reader: EnumType, writer: EnumType): Problems {
    if (reader.default !== null) return NONE;
    this.#budget.spend(writer.symbols.length);
    const missing = writer.symbols.filter((symbol) => !reader.ordinals.has(symbol)).sort();
    if (missing.length === 0) return NONE;
    const description = `The reader's enum ${reader.name.full} lacks written symbols and has no default`;
    const info = `[${missing.slice(0, MAX_INCOMPATIBILITIES).join(', ')}]`;
    return problem('MISSING_ENUM_SYMBOLS', '/symbols', description, info);
  }

  #compareFields(reader: RecordType, writer: RecordType): Problems {
    return [...reader.fields.values()].flatMap((field, index) => {
      const written = this.#writerField(field, writer);
      if (written !== undefined) {
        return this.#checkAt(`/fields/${index}/type`, field.type, written.type).map((nested) =>
          nested.description.startsWith('Field ')
            ? nested
            : { ...nested, description: `Field '${field.name}': ${nested.description}` },
        );
      }
      if (field.default !== undefined) return NONE;
      const description = `Field '${field.name}' is not in the writer schema and has no default`;
      return problem('READER_FIELD_MISSING_DEFAULT_VALUE', `/fields/${index}`, description, field.name);
    });
  }

  #writerField(field: Field, writer: RecordType): Field | undefined {
    this.#budget.spend(1 + field.aliases.length);
    const matches = [field.name, ...field.aliases].flatMap((name) => writer.fields.get(name) ?? []);
    if (matches.length <= 1) return matches[0];
    const description = `Field '${field.name}' and its aliases match several fields of ${writer.name.full}`;
    throw new AmbiguousAlias(description);
  }
}

function problem(errorType: string, path: string, description: string, additionalInfo: string): Problems {
  return [{ errorType, path, description, additionalInfo }];
}
