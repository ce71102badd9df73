/**
 * Returns the errno name of a system error, such as `ENOSPC`. Any other error indicates a bug and is
 * rethrown.
 */
export function systemCode(error: unknown): string {
  const code = error instanceof Error ? (error as NodeJS.ErrnoException).code : undefined;
  // Node's permission model denies access with its own code.
  if (code === 'ERR_ACCESS_DENIED') return 'EACCES';
  if (typeof code !== 'string' || !/^E[A-Z0-9]+$/.test(code)) throw error;
  return code;
}
