/**
 * The bundler substitutes these for the globals in the package entry point (tools/bundle.mjs). An embedded
 * broker therefore keeps running in real time when a test installs fake timers.
 */

/**
 * Returns `owner[name]`, or its original if a test replaced it before this module was loaded. The fakes of
 * Vitest and Sinon refer to a clock that keeps the originals.
 */
function real<Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] {
  const { clock } = owner[name] as { readonly clock?: Readonly<Record<string, Owner[Name]>> };
  return clock?.[`_${name}`] ?? owner[name];
}

export const setTimeout = real(globalThis, 'setTimeout');
export const clearTimeout = real(globalThis, 'clearTimeout');
export const setInterval = real(globalThis, 'setInterval');
export const clearInterval = real(globalThis, 'clearInterval');
export const setImmediate = real(globalThis, 'setImmediate');
export const queueMicrotask = real(globalThis, 'queueMicrotask');
export const Date = real(globalThis, 'Date');
const hrtime = real(process, 'hrtime');

export { hrtime as 'process.hrtime' };
