/**
 * Lists everything in `released` that `current` lacks or has changed, each with its path. Additions are
 * compatible: an object may gain members, a list of names may gain names, a range (a pair of numbers) may
 * widen, and a command's usage may gain optional arguments.
 */
export function missing(released: unknown, today: unknown, path = ''): string[] {
  const differs = () => [`${path}: ${JSON.stringify(released)} is ${JSON.stringify(today) ?? 'missing'}`];
  if (path.endsWith('/usage') && extendsUsage(String(released), String(today))) return [];
  if (typeof released !== 'object' || released === null) return released === today ? [] : differs();
  if (typeof today !== 'object' || today === null) return differs();
  if (isRange(released) && isRange(today))
    return today[0] <= released[0] && today[1] >= released[1] ? [] : differs();
  if (isNames(released) && isNames(today))
    return released.filter((name) => !today.includes(name)).map((name) => `${path}: ${name} is missing`);
  if (Array.isArray(released) !== Array.isArray(today)) return differs();
  if (Array.isArray(released) && Array.isArray(today) && released.length !== today.length) return differs();
  const found = new Map(Object.entries(today));
  return Object.entries(released).flatMap(([name, value]) =>
    missing(value, found.get(name), `${path}/${name}`),
  );
}

function isRange(value: object): value is [number, number] {
  return Array.isArray(value) && value.length === 2 && value.every((item) => typeof item === 'number');
}

function isNames(value: object): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}

function extendsUsage(released: string, today: string): boolean {
  return today.startsWith(released) && /^( \[[\w-]+(\.\.\.)?\])*$/.test(today.slice(released.length));
}
