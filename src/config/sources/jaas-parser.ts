/**
 * Parser for the JAAS syntax of `sasl.jaas.config`: a login module, a control flag and options, such as
 * `org.apache.kafka.common.security.plain.PlainLoginModule required username="anna" password="secret";`.
 */

/** One login module entry. */
export interface JaasEntry {
  /** Class name of the login module, which determines the meaning of the options. */
  readonly module: string;
  readonly options: ReadonlyMap<string, string>;
}

/** A JAAS syntax error. The message never quotes option values, since they may be secrets. */
export class JaasError extends Error {
  override readonly name = 'JaasError';
}

const CONTROL_FLAGS = ['required', 'requisite', 'sufficient', 'optional'];

/** Whitespace and comments. They are matched separately, as backtracking would move a comment's end. */
const SEPARATOR = /(?:\s|\/\/[^\r\n]*|\/\*[\s\S]*?\*\/)*/y;
/** One word, quoted string or punctuation character. */
const TOKEN = /([\w.$\u00a1-\uffff-]+)|"((?:[^"\\\n]|\\.)*)"|'((?:[^'\\\n]|\\.)*)'|(.)/y;

const ESCAPES: Readonly<Record<string, string>> = {
  a: '\u0007',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

interface Token {
  /** A word or the content of a quoted string; null for punctuation. */
  readonly text: string | null;
  readonly punctuation: string;
}

/**
 * Parses exactly one login module entry.
 * @throws JaasError
 */
export function parseJaasEntry(text: string): JaasEntry {
  const tokens = tokenize(text);
  const entry = consumeEntry(tokens);
  if (tokens.length > 0) throw new JaasError('expected exactly one login module');
  return entry;
}

/**
 * Parses a JAAS file into its sections, such as `KafkaServer { ... };`.
 * @throws JaasError
 */
export function parseJaasFile(text: string): Map<string, JaasEntry[]> {
  const tokens = tokenize(text);
  const sections = new Map<string, JaasEntry[]>();
  while (tokens.length > 0) {
    const name = tokens.shift()?.text ?? null;
    if (name === null || tokens.shift()?.punctuation !== '{')
      throw new JaasError('a section does not begin with NAME {');
    if (sections.has(name)) throw new JaasError(`duplicate section ${name}`);
    const entries: JaasEntry[] = [];
    while (tokens.length > 0 && tokens[0]?.punctuation !== '}') entries.push(consumeEntry(tokens));
    if (tokens.shift()?.punctuation !== '}' || tokens.shift()?.punctuation !== ';')
      throw new JaasError(`the section ${name} does not end with };`);
    sections.set(name, entries);
  }
  return sections;
}

/** Returns a quoted string that the parser reads back as `text`. */
export function quoteJaas(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n').replaceAll('\r', '\\r')}"`;
}

/** Consumes one entry, including its semicolon, from the front of `tokens`. */
function consumeEntry(tokens: Token[]): JaasEntry {
  const next = (): Token => tokens.shift() ?? { text: null, punctuation: '' };
  const module = next().text;
  if (module === null) throw new JaasError('missing login module name');
  const flag = next().text;
  if (flag === null || !CONTROL_FLAGS.includes(flag.toLowerCase()))
    throw new JaasError(`the login module is not followed by one of ${CONTROL_FLAGS.join(', ')}`);
  const options = new Map<string, string>();
  for (let token = next(); token.punctuation !== ';'; token = next()) {
    const name = token.text;
    if (name === null) throw new JaasError('missing semicolon, or unexpected punctuation outside quotes');
    const punctuation = next().punctuation;
    const value = next().text;
    if (punctuation !== '=' || value === null)
      throw new JaasError(
        options.size === 0
          ? 'expected name="value" as the first option'
          : `expected name="value" after option ${[...options.keys()].at(-1) ?? ''}; quote values that ` +
              'contain characters other than letters, digits, ".", "_" and "-"',
      );
    options.set(name, value);
  }
  return { module, options };
}

function tokenize(text: string): Token[] {
  const tokens: Token[] = [];
  for (let position = 0; ; position = TOKEN.lastIndex) {
    SEPARATOR.lastIndex = position;
    const start = position + (SEPARATOR.exec(text)?.[0].length ?? 0);
    if (start === text.length) return tokens;
    if (text[start] === '#' && (start > position || start === 0)) {
      const line = text.slice(0, start).split(/\r\n?|\n/).length;
      throw new JaasError(`line ${line}: # does not start a comment in JAAS; use // instead`);
    }
    TOKEN.lastIndex = start;
    const [, word, double, single, punctuation = ''] = TOKEN.exec(text) ?? [];
    const quoted = double ?? single;
    if (punctuation === '"' || punctuation === "'") throw new JaasError('a quote is not closed');
    tokens.push({ text: word ?? (quoted === undefined ? null : resolveEscapes(quoted)), punctuation });
  }
}

/** Resolves Java escapes: a backslash followed by a control letter, octal digits or a literal character. */
function resolveEscapes(text: string): string {
  return text.replace(/\\([0-3]?[0-7]{1,2}|[\s\S])/g, (_, escaped: string) =>
    /^[0-7]/.test(escaped) ? String.fromCharCode(Number.parseInt(escaped, 8)) : (ESCAPES[escaped] ?? escaped),
  );
}
