/**
 * Evaluates generated source as a function body with `bindings` in scope. The source is derived only from
 * built-in schemas and never contains external input.
 */
export function evaluate(bindings: Readonly<Record<string, unknown>>, source: string): unknown {
  // Generated codecs are 8 to 24 times faster than interpreted schemas.
  // oxlint-disable-next-line typescript/no-implied-eval
  const factory = new Function(...Object.keys(bindings), `'use strict';\n${source}`);
  return factory(...Object.values(bindings));
}
