// Bundles src/ into dist/ when a source file has changed. dist/odradek.mjs is the CLI launcher, which runs
// dist/start-program.js or dist/program.js, and dist/index.mjs is the package entry point. dist/gateway.cjs
// launches the gateway's server, dist/gateway-program.js, and dist/console/ is its browser application.
// dist/remote-storage.cjs is the object store's worker. The addon binaries are copied to dist/ as well.
// A release build also includes type declarations.
import { createHash } from 'node:crypto';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { writeDeclarations } from './declarations.mjs';
import { licenseTexts, npmComponent } from './release/components.ts';

/** Packages that load native code and therefore cannot be bundled. */
const nativePackages = ['snappy', 'lz4-napi'];
/**
 * Only commander is bundled, because every startup needs it. The other packages are loaded from the user's
 * node_modules, so that `npm audit` reports them and `overrides` can replace them.
 */
const external = [
  ...nativePackages,
  '@aws-sdk/client-s3',
  '@hono/node-server',
  '@hyperjump/json-schema-formats',
  '@marcbachmann/cel-js',
  'ajv',
  'ajv-draft-04',
  'avsc',
  'big.js',
  'csv-parse',
  'csv-stringify',
  'hono',
  'jose',
  'lru-cache',
  'node-forge',
  'protobufjs',
  're2js',
  'zod',
];

/**
 * Modules that the bundle loads on first use to speed up startup, and how the sources import each. The
 * sources use ordinary imports so that they also run unbundled. re2js has 2 MB of tables, and
 * node:child_process loads much of Node's network code.
 */
const lazyImports = {
  re2js: 'named',
  '@marcbachmann/cel-js': 'named',
  '@marcbachmann/cel-js/evaluator': 'named',
  '@hyperjump/json-schema-formats': 'named',
  'csv-parse/sync': 'named',
  'csv-stringify/sync': 'named',
  avsc: 'default',
  protobufjs: 'default',
  'node-forge': 'default',
  'protobufjs/light.js': 'default',
  'node:child_process': 'default',
};

/** Replaces each module in `lazyImports` with a proxy that calls `require`, which esbuild does not hoist. */
const lazyModules = {
  name: 'lazy-modules',
  setup({ onResolve, onLoad }) {
    const filter = new RegExp(`^(${Object.keys(lazyImports).join('|')})$`);
    onResolve({ filter }, ({ path, namespace, resolveDir }) =>
      // The proxy's own `require` must resolve to the real module.
      namespace === 'lazy' ? undefined : { path, namespace: 'lazy', pluginData: resolveDir },
    );
    onLoad({ filter, namespace: 'lazy' }, async ({ path, pluginData: resolveDir }) => {
      const names = lazyImports[path] === 'named' ? Object.keys(await import(path)) : null;
      const load = `(loaded ??= require('${path}'))`;
      const exports =
        names === null
          ? `new Proxy({}, { get: (_, name) => ${load}[name] })`
          : `{ ${names.map((name) => `get '${name}'() { return ${load}['${name}']; }`).join()} }`;
      return { contents: `let loaded; module.exports = ${exports};`, resolveDir };
    });
  },
};

/** Leaves out the commands other than `start`. A broker would load their code and keep it in memory. */
const startOnly = {
  name: 'start-only',
  setup({ onResolve }) {
    onResolve({ filter: /^\.\// }, ({ kind, importer }) =>
      kind === 'dynamic-import' && /src.cli.(main|commands)\.ts$/.test(importer)
        ? { external: true }
        : undefined,
    );
  },
};

/**
 * Turns the dynamic imports of `start` into static ones. esbuild wraps every module that a dynamic import
 * can reach in a function, and a thousand wrappers cost more than the few modules that a broker could skip.
 */
const eagerStart = {
  name: 'eager-start',
  setup({ onLoad }) {
    onLoad({ filter: /src.cli.(start|local-cluster).[\w-]+\.ts$/ }, ({ path }) => {
      const specifiers = [];
      const source = readFileSync(path, 'utf8').replace(
        /await import\(('\.[^']+')\)/g,
        (_, specifier) => `eager${specifiers.push(specifier)}`,
      );
      const imports = specifiers.map((specifier, i) => `import * as eager${i + 1} from ${specifier};`);
      return { contents: source + imports.join(''), loader: 'ts' };
    });
  },
};

/** Returns a regular expression for the first arguments that can only mean `start`, the default command. */
async function startArguments() {
  const { LEADING_OPTIONS } = await import('../src/cli/aliases.ts');
  const others = [...LEADING_OPTIONS, '(-h|--help|-V|--version)$'];
  return `^($|start$|(?!${others.join('|')})-)`;
}

/** Hashes all inputs of the bundle. */
function sourceHash(root, addons) {
  const hash = createHash('sha256');
  const add = (path) => hash.update(path.slice(root.length)).update(readFileSync(path));
  for (const folder of ['src', 'console'])
    for (const entry of readdirSync(join(root, folder), { recursive: true }).sort((a, b) =>
      a < b ? -1 : 1,
    )) {
      const isTestCode = entry.endsWith('.test.ts') || entry.split(/[\\/]/).includes('testing');
      if (/\.(tsx?|css|svg)$/.test(entry) && !isTestCode) add(join(root, folder, entry));
    }
  for (const path of [
    'package.json',
    'tools/bundle.mjs',
    'tools/declarations.mjs',
    'tools/package/index.cjs',
  ])
    add(join(root, path));
  for (const path of addons) add(path);
  return hash.digest('hex');
}

/** Returns the packages that contributed code to the results of esbuild. */
function bundledComponents(root, built) {
  const inputs = built.flatMap(({ metafile }) => Object.keys(metafile.inputs));
  const paths = inputs.flatMap(
    (input) => /^(?:[\w-]+:)?(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(input)?.[1] ?? [],
  );
  return [...new Set(paths)].map((path) => npmComponent(join(root, path)));
}

/** Returns code that throws on import if Node is too old, rather than failing later on a missing API. */
function nodeVersionGuard([major, minor]) {
  // Bun reports the version of Node that it imitates, which lags behind.
  const isOld = `!process.versions.bun && (process.versions.node.split('.')[0] - ${major} || process.versions.node.split('.')[1] - ${minor}) < 0`;
  const message = `odradek requires Node ${major}.${minor} or newer, but this is `;
  return `if (${isOld}) throw new Error('${message}' + process.version + ' (' + process.execPath + ')');`;
}

function commonOptions(root) {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  return {
    bundle: true,
    metafile: true,
    absWorkingDir: root,
    platform: 'node',
    target: 'node26',
    external,
    plugins: [lazyModules],
    minifySyntax: true,
    minifyWhitespace: true,
    // Node prints the whole source line of an uncaught error.
    lineLimit: 200,
    logLevel: 'warning',
    define: { ODRADEK_VERSION: JSON.stringify(version) },
  };
}

/** The options for bundling the CLI as a script, which cannot use `import()` or `import.meta`. */
function programOptions(root, define = {}) {
  const common = commonOptions(root);
  return {
    ...common,
    entryPoints: [join(root, 'src/cli/main.ts')],
    format: 'cjs',
    supported: { 'dynamic-import': false },
    define: {
      ...common.define,
      'import.meta.url': '__filename',
      'import.meta.dirname': '__dirname',
      ...define,
    },
  };
}

/**
 * The options for a program that a launcher runs. It is a single script that evaluates to a function, because
 * Node can create a V8 code cache after execution only for scripts.
 */
function launchedOptions(root, program) {
  return {
    ...programOptions(root),
    outfile: join(root, 'dist', program),
    banner: { js: '(function (exports, require, module, __filename, __dirname, odradekSaveCodeCache) {' },
    footer: { js: '})' },
  };
}

/** The launcher reads a program as Latin-1, which is faster. esbuild escapes strings but not regexes. */
function escapeNonAscii(path) {
  const escape = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  writeFileSync(path, readFileSync(path, 'utf8').replace(/[\u0080-\uffff]/g, escape));
}

function launcherOptions(root, minVersion, launcher, programs) {
  const describe = ({ file, handles = '' }) => {
    const hash = createHash('sha256').update(readFileSync(join(root, 'dist', file)));
    return { file, handles, id: hash.digest('hex').slice(0, 16) };
  };
  const isModule = launcher.endsWith('.mjs');
  return {
    entryPoints: [join(root, 'src/io/process/launcher.ts')],
    outfile: join(root, 'dist', launcher),
    bundle: true,
    format: isModule ? 'esm' : 'cjs',
    target: 'es2020',
    minifySyntax: true,
    banner: { js: '#!/usr/bin/env node' },
    define: {
      ...(!isModule && { 'import.meta.dirname': '__dirname' }),
      ODRADEK_ENGINE: JSON.stringify(minVersion),
      ODRADEK_PROGRAMS: JSON.stringify(programs.map(describe)),
    },
  };
}

/** The files of a single executable that only the gateway and the remote storage worker load. */
export const subprocessFiles = ['gateway.cjs', 'console/app.js', 'console/app.css', 'remote-storage.cjs'];

function bundleStorageWorker(build, options, directory) {
  return build({
    ...options,
    entryPoints: [join(options.absWorkingDir, 'src/io/node/object-store/worker-main.ts')],
    outfile: join(directory, 'remote-storage.cjs'),
  });
}

/** Bundles the gateway's server script and the browser application into `directory`. */
function bundleGateway(build, options, directory) {
  const root = options.absWorkingDir;
  return [
    build({
      outfile: join(directory, 'gateway.cjs'),
      ...options,
      entryPoints: [join(root, 'src/gateway/main.ts')],
    }),
    build({
      bundle: true,
      metafile: true,
      absWorkingDir: root,
      entryPoints: { app: join(root, 'console/main.tsx') },
      outdir: join(directory, 'console'),
      format: 'esm',
      target: ['chrome120', 'firefox121', 'safari17.4'],
      loader: { '.svg': 'dataurl' },
      minify: true,
      logLevel: 'warning',
    }),
  ];
}

/**
 * Bundles the CLI with all of its JavaScript dependencies, for a single executable.
 * @param {{ root: string, outfile: string, assetDirectory: string }} options
 * `assetDirectory` receives `subprocessFiles`
 * @returns the bundled packages
 */
export async function bundleStandalone({ root, outfile, assetDirectory }) {
  const { build } = await import('esbuild');
  const options = { ...programOptions(root, { ODRADEK_EXECUTABLE: 'true' }), external: nativePackages };
  const built = await Promise.all([
    build({
      ...options,
      outfile,
      banner: { js: '(function (require, __filename, __dirname) {' },
      footer: { js: '})' },
    }),
    bundleStorageWorker(build, options, assetDirectory),
    ...bundleGateway(build, options, assetDirectory),
  ]);
  return bundledComponents(root, built);
}

/**
 * Writes dist/ unless it is up to date. An existing release build also satisfies a development build.
 * @param {{ root: string, release?: boolean, addons?: string[] }} options
 * `addons` lists the paths of the addon binaries, starting with the one for this machine
 */
export async function bundle({ root, release = false, addons = [] }) {
  const dist = join(root, 'dist');
  const stamp = join(root, '.build/dist.sha256');
  // A development build depends only on this machine's addon; a release build depends on all of them.
  const hash = sourceHash(root, addons.slice(0, 1));
  const released = `release ${sourceHash(root, addons)}`;
  const stamps = existsSync(dist) && existsSync(stamp) ? readFileSync(stamp, 'utf8').split('\n') : [];
  if (stamps.includes(release ? released : hash)) return;
  const { engines } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const minVersion = engines.node.replace('>=', '').split('.').map(Number);
  const { build } = await import('esbuild');
  rmSync(dist, { recursive: true, force: true });
  mkdirSync(dist, { recursive: true });
  const built = await Promise.all([
    build({
      ...commonOptions(root),
      inject: [join(root, 'src/io/process/real-timers.ts')],
      entryPoints: { index: join(root, 'src/index.ts') },
      outdir: dist,
      outExtension: { '.js': '.mjs' },
      chunkNames: 'chunks/[name]-[hash]',
      splitting: true,
      format: 'esm',
      // Bundled CommonJS packages call require() for Node's built-in modules.
      banner: {
        js: `import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);${nodeVersionGuard(minVersion)}`,
      },
    }),
    build(launchedOptions(root, 'program.js')),
    build({ ...launchedOptions(root, 'start-program.js'), plugins: [lazyModules, startOnly, eagerStart] }),
    bundleStorageWorker(build, programOptions(root), dist),
    ...bundleGateway(build, launchedOptions(root, 'gateway-program.js'), dist),
  ]);
  const components = bundledComponents(root, built);
  writeFileSync(join(dist, 'licenses.txt'), licenseTexts(components));
  copyFileSync(join(root, 'tools/package/index.cjs'), join(dist, 'index.cjs'));
  const launchers = {
    'odradek.mjs': [{ file: 'start-program.js', handles: await startArguments() }, { file: 'program.js' }],
    'gateway.cjs': [{ file: 'gateway-program.js' }],
  };
  for (const [launcher, programs] of Object.entries(launchers)) {
    for (const { file } of programs) escapeNonAscii(join(dist, file));
    await build(launcherOptions(root, minVersion, launcher, programs));
  }
  chmodSync(join(dist, 'odradek.mjs'), 0o755);
  for (const path of addons) copyFileSync(path, join(dist, basename(path)));
  if (release) writeDeclarations({ root });
  mkdirSync(join(root, '.build'), { recursive: true });
  writeFileSync(join(root, '.build/dist-components.json'), JSON.stringify(components));
  writeFileSync(stamp, release ? `${hash}\n${released}` : hash);
}
