/** Errno names missing from Node's table. */
const MORE: Readonly<Record<number, string>> = { 37: 'ENOLCK', 116: 'ESTALE', 117: 'EUCLEAN', 122: 'EDQUOT' };

let names: Map<number, [string, string]> | undefined;

/** Returns the name of an errno value of either sign, such as `ENOSPC` for 28. */
export function errorName(number: number): string {
  names ??= process.getBuiltinModule('node:util').getSystemErrorMap();
  const errno = Math.abs(number);
  return names.get(-errno)?.[0] ?? MORE[errno] ?? `E${errno}`;
}

/** Creates an error whose `code` is the errno name, like those thrown by `node:fs`. */
export function systemError(number: number, call: string): Error & { code: string } {
  const code = errorName(number);
  return Object.assign(new Error(`${call}: ${code}`), { code });
}
