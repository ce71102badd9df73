/**
 * Subject names. `:.name:subject` is a subject in the context `.name`, which has its own schema IDs, and
 * `:.name:` is the context itself.
 */

export const DEFAULT_CONTEXT = '.';
/** Holds the config and mode that apply to every context. */
export const GLOBAL_SCOPE = ':.__GLOBAL:';
/** Matches every context at the start of a subject prefix. */
export const CONTEXT_WILDCARD = ':*:';
export const MAX_SUBJECT_LENGTH = 1_000;

const RESERVED_NAMES: ReadonlySet<string> = new Set(['', '__GLOBAL', '__EMPTY']);

/** What a config or mode applies to: a subject, a context, or null for the default context. */
export type Scope = string | null;

export function splitSubject(subject: string): { readonly context: string; readonly name: string } {
  if (!subject.startsWith(':.')) return { context: DEFAULT_CONTEXT, name: subject };
  const end = subject.indexOf(':', 1);
  if (end < 0) return { context: subject.slice(1), name: '' };
  return { context: subject.slice(1, end), name: subject.slice(end + 1) };
}

export function contextOf(subject: string): string {
  return splitSubject(subject).context;
}

/** Accepts `name`, `.name` and `:.name:`. */
export function contextName(text: string): string {
  return `.${text.replace(/^:?\.?|:$/g, '')}`;
}

export function joinSubject(context: string, name: string): string {
  return context === DEFAULT_CONTEXT ? name : `:${context}:${name}`;
}

/** Returns the canonical spelling of `subject`, which is in `context` unless it names its own. */
export function qualify(subject: string, context: string = DEFAULT_CONTEXT): string {
  const parts = splitSubject(subject);
  return joinSubject(subject.startsWith(':.') ? parts.context : context, parts.name);
}

/** Whether the scope is an entire context rather than one subject. */
export function isContextScope(scope: Scope): boolean {
  return scope === null || splitSubject(scope).name === '';
}

export function scopeIncludes(scope: Scope, subject: string): boolean {
  if (scope === GLOBAL_SCOPE || scope === subject) return true;
  return isContextScope(scope) && contextOf(scope ?? '') === contextOf(subject);
}

/** Returns the scope followed by the scopes that it inherits from, nearest first. */
export function scopeChain(scope: Scope): Scope[] {
  return [...new Set([scope, joinSubject(contextOf(scope ?? ''), '') || null, GLOBAL_SCOPE])];
}

export function matchesPrefix(subject: string, prefix: string): boolean {
  if (prefix.startsWith(CONTEXT_WILDCARD))
    return splitSubject(subject).name.startsWith(prefix.slice(CONTEXT_WILDCARD.length));
  const qualified = qualify(prefix);
  return contextOf(subject) === contextOf(qualified) && subject.startsWith(qualified);
}

export function isValidScope(scope: Scope): boolean {
  if (scope === null) return true;
  if (scope.length > MAX_SUBJECT_LENGTH || /\p{Cc}/u.test(scope) || scope.startsWith(CONTEXT_WILDCARD))
    return false;
  const { name } = splitSubject(scope);
  return (
    name === '' || (!RESERVED_NAMES.has(name) && !name.startsWith(':.') && !scope.startsWith(GLOBAL_SCOPE))
  );
}

/** Includes the invisible characters that copying from a page can add, and the parts of a qualified name. */
export function hasSurroundingWhitespace(subject: string): boolean {
  const { context, name } = splitSubject(subject);
  return [context.slice(1), name].some((part) => /^[\s\p{Cf}]|[\s\p{Cf}]$/u.test(part));
}

export function isValidSubject(subject: string): boolean {
  return isValidScope(subject) && !isContextScope(subject);
}
