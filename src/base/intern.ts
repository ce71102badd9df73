/**
 * Returns the engine's single, flat copy of `text`, for a string that is kept for long. A substring would
 * retain its parent, and a concatenation its parts. V8 interns property names, and frees unused ones.
 */
export function intern<T extends string>(text: T): T {
  // An object without a prototype is a dictionary, so the property creates no hidden class.
  const holder = Object.create(null) as Record<string, null>;
  holder[text] = null;
  return Object.keys(holder)[0] as T;
}
