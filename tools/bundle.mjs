// Bundles src/ into dist/ when a source file changed since the last bundle. dist/odradek.mjs is the command,
// which runs dist/program.js; dist/index.mjs is the package's entry. The addon's binaries are copied beside
// them. For a release type declarations are added.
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

/** Packages that stay imports: they load native code of their own and come as the package's dependencies. */
const external = ['snappy', 'lz4-napi'];

/**
 * What a start need not evaluate, by the name of its import. Written as usual in the sources, which run
 * unbundled as well; in the bundle each is evaluated when something of it is first used: the regular
 * expressions of consumer groups take two megabytes of tables, and Node's own module loads half of its
 * network code.
 */
const lazily = { re2js: ['RE2JS'], 'node-forge': ['default'], 'node:child_process': ['default'] };

/**
 * Puts a stand-in before each module of `lazily`, which loads it by `require`: the one call that esbuild
 * keeps where it stands.
 */
const lazyModules = {
  name: 'lazy-modules',
  setup({ onResolve, onLoad }) {
    const filter = new RegExp(`^(${Object.keys(lazily).join('|')})$`);
    onResolve({ filter }, ({ path, namespace, resolveDir }) =>
      namespace === 'lazy' ? undefined : { path, namespace: 'lazy', pluginData: resolveDir },
    );
    onLoad({ filter, namespace: 'lazy' }, ({ path, pluginData: resolveDir }) => {
      const names = lazily[path];
      const proxy = (load) => `new Proxy({}, { get: (_, name) => ${load}[name] })`;
      const contents = names.includes('default')
        ? `module.exports = ${proxy(`require('${path}')`)};`
        : names.map((name) => `export const ${name} = ${proxy(`require('${path}').${name}`)};`).join('\n');
      return { contents, resolveDir };
    });
  },
};

/** Hash over everything that the bundle is made from. */
function sourceHash(root, addons) {
  const hash = createHash('sha256');
  const add = (path) => hash.update(path.slice(root.length)).update(readFileSync(path));
  for (const entry of readdirSync(join(root, 'src'), { recursive: true }).sort((a, b) => (a < b ? -1 : 1))) {
    const path = join(root, 'src', entry);
    const isTestCode = entry.endsWith('.test.ts') || entry.split(/[\\/]/).includes('testing');
    if (entry.endsWith('.ts') && !isTestCode) add(path);
  }
  for (const path of ['package.json', 'tools/bundle.mjs', 'tools/declarations.mjs']) add(join(root, path));
  for (const path of addons) add(path);
  return hash.digest('hex');
}

/** Writes the licences of the packages that are part of the bundles, as those ask for. */
function writeLicenses(root, dist, built) {
  const packages = new Set();
  for (const { metafile } of built)
    for (const input of Object.keys(metafile.inputs)) {
      const found = /^(?:[\w-]+:)?(node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(input);
      if (found !== null) packages.add(found[1]);
    }
  const texts = [...packages]
    .sort((a, b) => (a < b ? -1 : 1))
    .map((path) => {
      const { name, version } = JSON.parse(readFileSync(join(root, path, 'package.json'), 'utf8'));
      const file = readdirSync(join(root, path)).find((entry) => /^licen[cs]e/i.test(entry));
      if (file === undefined) throw new Error(`${path} is bundled and has no licence`);
      return `${name} ${version}\n\n${readFileSync(join(root, path, file), 'utf8').trim()}\n`;
    });
  writeFileSync(join(dist, 'licenses.txt'), texts.join(`\n${'-'.repeat(80)}\n\n`));
}

/** Refuses the import where Node is older than `oldest`, such as `22.18`: later, parts would be missing. */
function oldNodeGuard(oldest) {
  const [major, minor] = oldest.split('.').map(Number);
  const message = `odradek needs Node ${oldest} or newer; this is `;
  return `{ const [major, minor] = process.versions.node.split('.').map(Number); if (major < ${major} || (major === ${major} && minor < ${minor})) throw new Error('${message}' + process.version + ' (' + process.execPath + ')'); }`;
}

/**
 * Writes dist/ unless it is up to date: a release serves in a checkout too.
 * @param {{ root: string, release?: boolean, addons?: string[], log?: (line: string) => void }} options
 * `addons`: paths of the binaries, the one of this machine first
 */
export async function bundle({ root, release = false, addons = [], log = () => {} }) {
  const dist = join(root, 'dist');
  const stamp = join(root, '.build/dist.sha256');
  const hash = sourceHash(root, addons.slice(0, 1));
  const released = `release ${sourceHash(root, addons)}`;
  const found = existsSync(dist) && existsSync(stamp) ? readFileSync(stamp, 'utf8').split('\n') : [];
  if (found.includes(release ? released : hash)) return;
  const { version, engines } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const oldest = engines.node.replace('>=', '');
  const { build } = await import('esbuild');
  rmSync(dist, { recursive: true, force: true });
  mkdirSync(dist, { recursive: true });
  const common = {
    bundle: true,
    metafile: true,
    absWorkingDir: root,
    platform: 'node',
    target: 'node22',
    external,
    plugins: [lazyModules],
    minifySyntax: true,
    minifyWhitespace: true,
    logLevel: 'warning',
    define: { ODRADEK_VERSION: JSON.stringify(version) },
  };
  const built = await Promise.all([
    build({
      ...common,
      entryPoints: { index: join(root, 'src/index.ts') },
      outdir: dist,
      outExtension: { '.js': '.mjs' },
      chunkNames: 'chunks/[name]-[hash]',
      splitting: true,
      format: 'esm',
      // Bundled CommonJS packages call require() for Node's own modules.
      banner: {
        js: `import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);${oldNodeGuard(oldest)}`,
      },
    }),
    // One script, the value of which is a function: only of scripts Node hands out the code that V8 has made
    // by some time.
    build({
      ...common,
      entryPoints: [join(root, 'src/cli/main.ts')],
      outfile: join(dist, 'program.js'),
      format: 'cjs',
      define: {
        ...common.define,
        'import.meta.url': '__filename',
        'import.meta.dirname': '__dirname',
      },
      banner: { js: '(function (exports, require, module, __filename, __dirname, odradekKeepCode) {' },
      footer: { js: '})' },
    }),
  ]);
  writeLicenses(root, dist, built);
  const program = createHash('sha256').update(readFileSync(join(dist, 'program.js')));
  await build({
    entryPoints: [join(root, 'src/io/node/launcher.ts')],
    outfile: join(dist, 'odradek.mjs'),
    format: 'esm',
    target: 'es2020',
    minifySyntax: true,
    banner: { js: '#!/usr/bin/env node' },
    define: {
      ODRADEK_ENGINE: JSON.stringify(oldest),
      ODRADEK_PROGRAM_ID: JSON.stringify(program.digest('hex').slice(0, 16)),
    },
  });
  chmodSync(join(dist, 'odradek.mjs'), 0o755);
  for (const path of addons) copyFileSync(path, join(dist, basename(path)));
  if (release) writeDeclarations({ root, log });
  mkdirSync(join(root, '.build'), { recursive: true });
  writeFileSync(stamp, release ? `${hash}\n${released}` : hash);
}
