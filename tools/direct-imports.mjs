// Loaded with `node --import`. Resolves relative TypeScript imports directly, skipping Node's symlink,
// package and format lookups, which take half the startup time of a test that imports 300 files.
import { registerHooks } from 'node:module';

registerHooks({
  resolve(specifier, context, nextResolve) {
    if (!specifier.startsWith('.') || !specifier.endsWith('.ts') || context.parentURL === undefined)
      return nextResolve(specifier, context);
    const { href } = new URL(specifier, context.parentURL);
    return { url: href, format: 'module-typescript', shortCircuit: true };
  },
});
