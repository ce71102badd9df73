/**
 * Lists everything in `released` that `current` lacks or has changed, each with its path.
 *
 * Additions are compatible: an object may gain members, a list of names may gain names, a range (a pair of
 * numbers) may widen, and a command's usage may gain optional arguments. The names of placeholders in usage
 * and option syntax are ignored.
 */
export function findIncompatibilities(released: unknown, current: unknown, path = ''): string[] {
  const mismatch = () => [`${path}: ${JSON.stringify(released)} is ${JSON.stringify(current) ?? 'missing'}`];
  if (path.endsWith('/usage') && extendsUsage(syntaxOf(released), syntaxOf(current))) return [];
  if (/\/options\/--[\w-]+$/.test(path) && syntaxOf(released) === syntaxOf(current)) return [];
  if (typeof released !== 'object' || released === null) return released === current ? [] : mismatch();
  if (typeof current !== 'object' || current === null) return mismatch();
  if (isRange(released) && isRange(current))
    return current[0] <= released[0] && current[1] >= released[1] ? [] : mismatch();
  if (isNames(released) && isNames(current))
    return released.filter((name) => !current.includes(name)).map((name) => `${path}: ${name} is missing`);
  if (Array.isArray(released) !== Array.isArray(current)) return mismatch();
  if (Array.isArray(released) && Array.isArray(current) && released.length !== current.length)
    return mismatch();
  const currentMembers = new Map(Object.entries(current));
  return Object.entries(released).flatMap(([name, value]) =>
    findIncompatibilities(value, currentMembers.get(name), `${path}/${name}`),
  );
}

function isRange(value: object): value is [number, number] {
  return Array.isArray(value) && value.length === 2 && value.every((item) => typeof item === 'number');
}

function isNames(value: object): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}

/** Replaces each placeholder name, preserving whether the value is required and whether it is variadic. */
function syntaxOf(text: unknown): string {
  return String(text).replace(/(?<!\S)(?!\[options\])([<[])\S+?((?:\.\.\.)?[>\]])(?!\S)/g, '$1value$2');
}

function extendsUsage(released: string, current: string): boolean {
  return current.startsWith(released) && /^( \[[\w-]+(\.\.\.)?\])*$/.test(current.slice(released.length));
}
