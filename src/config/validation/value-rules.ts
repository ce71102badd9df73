import type { ConfigValue } from '../values.ts';

/** A constraint on a config's value in addition to its type. */
export interface Rule {
  /** The constraint as Kafka's documentation and tools show it, such as `[0,...]`. */
  readonly notation: string;
  /** The constraint in words, phrased to follow "allowed: ". */
  readonly allowed: string;
  /** Never called with null. */
  accepts(value: ConfigValue): boolean;
}

export function atLeast(min: number): Rule {
  return {
    notation: `[${min},...]`,
    allowed: `${min} or more`,
    accepts: (value) => typeof value === 'number' && value >= min,
  };
}

/** Both bounds are inclusive. */
export function between(min: number, max: number): Rule {
  return {
    notation: `[${min},...,${max}]`,
    allowed: `${min} to ${max}`,
    accepts: (value) => typeof value === 'number' && value >= min && value <= max,
  };
}

/** Accepts `extra` in addition to the values that `rule` accepts. */
export function orExactly(extra: number, rule: Rule): Rule {
  return {
    notation: `${rule.notation} or ${extra}`,
    allowed: `${rule.allowed}, or ${extra}`,
    accepts: (value) => value === extra || rule.accepts(value),
  };
}

/** For a string setting. */
export function countOrAuto(max: number): Rule {
  return {
    notation: `[1,...,${max}] or auto`,
    allowed: `1 to ${max}, or auto`,
    accepts: (value) =>
      value === 'auto' || (typeof value === 'string' && /^[1-9]\d*$/.test(value) && Number(value) <= max),
  };
}

/** Accepts one of `words`, or a list containing only them. `notation` preserves their order. */
export function oneOf(...words: string[]): Rule {
  const known = new Set(words);
  return {
    notation: `[${words.join(', ')}]`,
    allowed: words.join(', '),
    accepts: (value) =>
      Array.isArray(value) ? value.every((item) => known.has(item)) : known.has(String(value)),
  };
}

export function oneOfIgnoringCase(...words: string[]): Rule {
  const known = new Set(words.map((word) => word.toLowerCase()));
  return {
    notation: `(case insensitive) [${words.join(', ')}]`,
    allowed: words.join(', '),
    accepts: (value) => typeof value === 'string' && known.has(value.toLowerCase()),
  };
}

/** Accepts any string, including the empty one. */
export const nonNullString: Rule = {
  notation: 'non-null string',
  allowed: 'any string',
  accepts: () => true,
};

export const nonEmptyString: Rule = {
  notation: 'non-empty string',
  allowed: 'a non-empty string',
  accepts: (value) => value !== '',
};

export const bindHost: Rule = {
  notation: 'host',
  allowed: 'a host name or IP address',
  accepts: (value) => typeof value === 'string' && value !== '' && !value.includes('\0'),
};

/** Applies only to a configured value; the default may be empty. */
export const nonEmptyList: Rule = {
  notation: 'non-empty list',
  allowed: 'a non-empty list',
  accepts: (value) => Array.isArray(value) && value.length > 0,
};

/** Accepts a list of `partition:broker` pairs, or a single `*`. */
export const throttledReplicas: Rule = {
  notation: '[partitionId]:[brokerId],[partitionId]:[brokerId],...',
  allowed: '* or a list of partition:broker pairs',
  accepts: (value) =>
    Array.isArray(value) &&
    ((value.length === 1 && value[0] === '*') || value.every((pair) => /^\d+:\d+$/.test(pair))),
};

/** Accepts the offset reset strategies of a share group. */
export const shareOffsetReset: Rule = {
  notation: '[latest, earliest, by_duration:PnDTnHnMn.nS]',
  allowed:
    'latest, earliest, or by_duration: followed by an ISO 8601 duration in days or smaller units, such ' +
    'as by_duration:PT1H30M',
  accepts: (value) =>
    value === 'latest' ||
    value === 'earliest' ||
    (typeof value === 'string' &&
      /^by_duration:P(?=.)(\d+D)?(T(?=.)(\d+H)?(\d+M)?(\d+(\.\d{1,9})?S)?)?$/i.test(value)),
};

/** A URL path without a trailing slash, whose characters need no escaping in a URL or in HTML. */
export const pathPrefix: Rule = {
  notation: 'empty or /path',
  allowed:
    'a path such as /kafka, made of letters, digits and the characters _ - . ~, with no trailing slash',
  accepts: (value) => typeof value === 'string' && /^(\/[\w~-][\w.~-]*)*$/.test(value),
};

/** Accepts only the canonical form of an ID, because SUBTRACT compares list elements as strings. */
export const brokerIds: Rule = {
  notation: '[brokerId],...',
  allowed: 'a list of broker IDs',
  accepts: (value) => Array.isArray(value) && value.every((id) => /^(0|[1-9]\d{0,9})$/.test(id)),
};
