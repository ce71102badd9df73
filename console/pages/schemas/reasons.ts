/**
 * Turns one of the registry's compatibility messages into sentences. The messages resemble JSON but do not
 * escape quotes. A message in an unknown form is kept as it is.
 */
export function readableReasons(message: string): string[] {
  if (message.startsWith('{oldSchema:')) return [];
  const [, type, description] =
    /^\{errorType:\s*['"](\w+)['"], description:\s*['"](.*?)['"](?:, additionalInfo:.*)?\}$/s.exec(message) ??
    [];
  if (type !== undefined) return [`${description} [${type}]`];
  const version = /^\{oldSchemaVersion: (\d+)\}$/.exec(message)?.[1];
  if (version !== undefined) return [`Compared with version ${version}`];
  const level = /^\{.*\bcompatibility: '(\w+)'\}$/.exec(message)?.[1];
  return [level === undefined ? message : `The compatibility level is ${level}`];
}

/** Returns the compatibility messages in the text of a rejected registration, or null for another error. */
export function splitRejection(message: string): string[] | null {
  const details = /, details: \[(\{.*\})\]$/s.exec(message)?.[1];
  return details?.split(/(?<=\}), (?=\{(?:errorType|oldSchema\w*|compatibility|validateFields):)/) ?? null;
}
