/**
 * Derives probes from a compiled RE2 program. A probe is a native regular expression over bytes (as Latin-1)
 * that occurs in every match of the program, so data without it can be skipped at native speed. It consists
 * of a few fixed-length alternatives and has no repetition, so it runs in linear time too.
 *
 * A probe contains no whitespace or JSON punctuation, so reformatting JSON does not change whether it occurs.
 */
import type { RE2JS } from 're2js';

export const MAX_PROBE_BYTES = 128;
/** UTF-8 needs up to four bytes for a character. */
const MAX_PROBE_CHARACTERS = MAX_PROBE_BYTES / 4;
const MAX_ALTERNATIVES = 16;
const MAX_PROBES = 3;
/** A class with more characters beyond ASCII ends an alternative. */
const MAX_NON_ASCII_CHARACTERS = 8;
/** A probe that is less selective than this would occur in most records. */
const MIN_SELECTIVITY_BITS = 4;
const MAX_ANCHORS = 64;

/** An instruction of an RE2 program. re2js does not declare this type. */
interface Instruction {
  readonly op: number;
  readonly out: number;
  readonly arg: number;
  /** A single code point, or inclusive ranges as pairs. */
  readonly runes: ArrayLike<number>;
}

interface Program {
  readonly inst: readonly Instruction[];
  readonly start: number;
}

const Op = { ALT: 1, ALT_MATCH: 2, FAIL: 5, MATCH: 6, RUNE: 8, RUNE1: 9 } as const;
const FOLD_CASE_FLAG = 1;
/** RE2 reads an invalid UTF-8 byte as this character. */
const REPLACEMENT_CHARACTER = 0xfffd;
const JSON_LAYOUT = new Set(Buffer.from(' \t\r\n{}[]:,'));
const BASE64_CHARACTER = /[A-Za-z\d+/=]/;
const PRINTABLE_ASCII_CHARACTERS = 95;

interface Alternative {
  readonly source: string;
  /** An estimate of how rare it is. */
  readonly bits: number;
  /** The next instruction, or null if the alternative cannot be extended. */
  readonly next: number | null;
}

/** Returns the most selective probes, or none if the program requires nothing distinctive. */
export function probesOf(regex: RE2JS): RegExp[] {
  const program = regex.re2().prog as Program;
  const covered = new Set<number>();
  const probes = new Map<string, number>();
  let anchors = 0;
  for (const pc of pathToMatch(program, -1) ?? []) {
    if (covered.has(pc)) continue;
    if (++anchors > MAX_ANCHORS) break;
    // Only an instruction that every match executes can anchor a probe.
    if (pathToMatch(program, pc) !== null) continue;
    const alternatives = expand(program, pc, covered);
    const bits = Math.min(...alternatives.map((alternative) => alternative.bits));
    const selectivity = bits - Math.log2(alternatives.length);
    if (alternatives.length > 0 && selectivity >= MIN_SELECTIVITY_BITS)
      probes.set([...new Set(alternatives.map(({ source }) => source))].join('|'), selectivity);
  }
  return [...probes]
    .sort(([, a], [, b]) => b - a)
    .slice(0, MAX_PROBES)
    .map(([source]) => new RegExp(source, 'g'));
}

/** Returns false only if every match contains a character that base64 lacks. */
export function mayMatchBase64(regex: RE2JS): boolean {
  const { inst, start } = regex.re2().prog as Program;
  const reachable = new Set([start]);
  for (const pc of reachable) {
    const instruction = inst[pc] as Instruction;
    if (instruction.op === Op.MATCH) return true;
    const characters = charactersOf(instruction);
    if (characters === null || BASE64_CHARACTER.test(String.fromCodePoint(...characters)))
      for (const next of successorsOf(instruction)) reachable.add(next);
  }
  return false;
}

function successorsOf({ op, out, arg }: Instruction): number[] {
  if (op === Op.FAIL || op === Op.MATCH) return [];
  return op === Op.ALT || op === Op.ALT_MATCH ? [out, arg] : [out];
}

/** Returns a shortest path from the start to a match that does not pass through `avoided`. */
function pathToMatch({ inst, start }: Program, avoided: number): number[] | null {
  if (start === avoided) return null;
  const predecessors = new Map([[start, -1]]);
  for (const pc of predecessors.keys()) {
    const instruction = inst[pc] as Instruction;
    if (instruction.op === Op.MATCH) {
      const path: number[] = [];
      for (let at = pc; at >= 0; at = predecessors.get(at) as number) path.push(at);
      return path.reverse();
    }
    for (const next of successorsOf(instruction))
      if (next !== avoided && !predecessors.has(next)) predecessors.set(next, pc);
  }
  return null;
}

/** Lists the prefixes of what can follow `anchor`. Adds the instructions that they all share to `covered`. */
function expand(program: Program, anchor: number, covered: Set<number>): Alternative[] {
  let alternatives: Alternative[] = [{ source: '', bits: 0, next: anchor }];
  for (let length = 0; length < MAX_PROBE_CHARACTERS; length++) {
    const extended = alternatives.flatMap((alternative) => extend(program, alternative));
    if (extended.length > MAX_ALTERNATIVES) break;
    const shared = alternatives[0]?.next ?? null;
    if (extended.length === 1 && shared !== null) covered.add(shared);
    alternatives = extended;
  }
  return alternatives;
}

/** Appends one character in every possible way. Assertions are ignored, which only widens the probe. */
function extend({ inst }: Program, alternative: Alternative): Alternative[] {
  if (alternative.next === null) return [alternative];
  const extended: Alternative[] = [];
  const reachable = new Set([alternative.next]);
  for (const pc of reachable) {
    const instruction = inst[pc] as Instruction;
    if (instruction.op !== Op.MATCH && instruction.op < Op.RUNE) {
      for (const next of successorsOf(instruction)) reachable.add(next);
      continue;
    }
    const characters = charactersOf(instruction);
    if (characters === null || characters.some((rune) => JSON_LAYOUT.has(rune)))
      return [{ ...alternative, next: null }];
    if (characters.length === 0) continue;
    extended.push({
      source: alternative.source + sourceOf(characters),
      bits: alternative.bits + Math.max(0, Math.log2(PRINTABLE_ASCII_CHARACTERS / characters.length)),
      next: instruction.out,
    });
  }
  return extended;
}

/** Returns the code points that an instruction accepts, or null if they cannot be listed. */
function charactersOf({ op, arg, runes }: Instruction): number[] | null {
  if (op !== Op.RUNE && op !== Op.RUNE1) return null;
  const characters: number[] = [];
  if (runes.length === 1) {
    const rune = runes[0] as number;
    characters.push(...((arg & FOLD_CASE_FLAG) === 0 ? [rune] : caseVariantsOf(rune)));
  }
  let nonAsciiCount = 0;
  for (let i = 0; i + 1 < runes.length; i += 2) {
    for (let rune = runes[i] as number; rune <= (runes[i + 1] as number); rune++) {
      if (rune >= 0x80 && ++nonAsciiCount > MAX_NON_ASCII_CHARACTERS) return null;
      characters.push(rune);
    }
  }
  return characters.includes(REPLACEMENT_CHARACTER) ? null : characters;
}

/** No character from here on has case. */
const CASED_CHARACTERS_END = 0x20000;
let casedCharacters: string | undefined;

function caseVariantsOf(rune: number): number[] {
  casedCharacters ??= Array.from({ length: CASED_CHARACTERS_END }, (_, i) => String.fromCodePoint(i))
    .filter((character) => /[\p{Cased}\p{Changes_When_Casemapped}]/u.test(character))
    .join('');
  const variants = casedCharacters.match(new RegExp(`\\u{${rune.toString(16)}}`, 'giu')) ?? [];
  return [...new Set([rune, ...variants.map((variant) => variant.codePointAt(0) as number)])];
}

/** Returns an expression for the UTF-8 encoding of any one of the characters. */
function sourceOf(characters: readonly number[]): string {
  const escape = (rune: number): string =>
    Buffer.from(String.fromCodePoint(rune)).toString('hex').replace(/../g, '\\x$&');
  const ascii = characters.filter((rune) => rune < 0x80).map(escape);
  const options = characters.filter((rune) => rune >= 0x80).map(escape);
  if (ascii.length > 0) options.unshift(ascii.length === 1 ? ascii.join('') : `[${ascii.join('')}]`);
  return options.length === 1 ? options.join('') : `(?:${options.join('|')})`;
}
