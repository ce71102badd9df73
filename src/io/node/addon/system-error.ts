/** Errno names missing from Node's table. */
const EXTRA_ERRNO_NAMES: Readonly<Record<number, string>> = {
  37: 'ENOLCK',
  116: 'ESTALE',
  117: 'EUCLEAN',
  122: 'EDQUOT',
};

let names: Map<number, [string, string]> | undefined;

/** Returns the name of an errno value of either sign, such as `ENOSPC` for 28. */
export function errorName(errorNumber: number): string {
  names ??= process.getBuiltinModule('node:util').getSystemErrorMap();
  const errno = Math.abs(errorNumber);
  return names.get(-errno)?.[0] ?? EXTRA_ERRNO_NAMES[errno] ?? `E${errno}`;
}

/** Creates an error whose `code` is the errno name, like those thrown by `node:fs`. */
export function systemError(errorNumber: number, syscall: string): Error & { code: string } {
  const code = errorName(errorNumber);
  return Object.assign(new Error(`${syscall}: ${code}`), { code });
}
