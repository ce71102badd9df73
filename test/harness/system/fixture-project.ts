/** A project outside the checkout, in which a non-root user without Node installs a fixture package. */
import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { findTool, IN_CI, ROOT_DIRECTORY } from '../environment.ts';
import { releaseDirectory } from '../release.ts';
import { run } from '../run.ts';
import { temporaryDirectory } from '../temporary.ts';

/** The headings of docs/getting-started/test-fixtures.md. */
export type Language = 'Python' | 'Java' | 'Go';

const MANUAL = readFileSync(join(ROOT_DIRECTORY, 'docs/getting-started/test-fixtures.md'), 'utf8');
const { version } = JSON.parse(readFileSync(join(ROOT_DIRECTORY, 'package.json'), 'utf8'));
const ARTIFACTS: Readonly<Record<Language, RegExp>> = { Python: /\.whl$/, Java: /\.jar$/, Go: /-go-/ };
const IS_ROOT = process.getuid?.() === 0;
const NOBODY = 65_534;
const AS_USER = IS_ROOT ? [`--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups'] : [];
const TIMEOUT_MS = 120_000;

/** Returns the first code block with the given info string under a heading of the manual's page. */
export function manualCode(heading: string, info: string): string {
  const code = new RegExp(`^## ${heading}$.*?^\`\`\`${info}\n(.*?)^\`\`\``, 'ms').exec(MANUAL)?.[1];
  assert.ok(code !== undefined, `the manual has no ${info} block under ${heading}`);
  return code;
}

export class FixtureProject implements Disposable {
  readonly #temporary = temporaryDirectory('user');
  readonly home = this.#temporary.path;
  readonly directory = join(this.home, 'project');
  readonly #env: Readonly<Record<string, string | undefined>> = {
    HOME: this.home,
    PATH: `${this.home}/venv/bin:${this.home}/bin`,
    TMPDIR: join(this.home, 'tmp'),
    RELEASE: join(this.home, 'release'),
    RELEASE_VERSION: version,
    ODRADEK: undefined,
    XDG_CACHE_HOME: undefined,
    GOPATH: undefined,
    GOCACHE: undefined,
    GOMODCACHE: undefined,
    CGO_ENABLED: '0',
    // Compiling without optimization is faster. The flags match .ci/run, whose build cache is reused.
    GOFLAGS: "-modcacherw '-gcflags=all=-N -l -dwarf=false'",
    MAVEN_OPTS: `-Duser.home=${this.home} -Djansi.tmpdir=${this.home} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC`,
  };

  /** Sets up the project in test/interop/fixtures/, and runs the manual's installation command in it. */
  async install(language: Language): Promise<void> {
    const release = await releaseDirectory('--only', 'wheel,jar,go', '--arch', process.arch);
    for (const file of readdirSync(release).filter((name) => ARTIFACTS[language].test(name)))
      cpSync(join(release, file), join(this.home, 'release', file));
    mkdirSync(join(this.home, 'tmp'));
    linkTools(join(this.home, 'bin'));
    this.copy(`test/interop/fixtures/${language.toLowerCase()}`, '.');
    if (language === 'Go')
      for (const file of ['go.mod', 'go.sum']) this.copy(`test/harness/franz-go/${file}`, file);
    if (language === 'Go' && IN_CI) await copyGoCache(join(this.home, '.cache/go-build'));
    if (IS_ROOT) execFileSync('chown', ['-hR', `${NOBODY}:${NOBODY}`, this.home]);
    await this.shell('test "$(id -u)" != 0 && ! command -v node');
    if (language === 'Python') await this.shell('python3 -m venv ~/venv');
    await this.shell(manualCode(language, 'sh'));
  }

  /** Copies a file or directory from the checkout into the project. */
  copy(source: string, target: string): void {
    cpSync(join(ROOT_DIRECTORY, source), join(this.directory, target), { recursive: true });
  }

  write(path: string, content: string): void {
    writeFileSync(join(this.directory, path), content);
  }

  /** Runs a script as the user and returns its standard output. */
  async shell(script: string, env: Readonly<Record<string, string>> = {}): Promise<string> {
    const options = { timeoutMs: TIMEOUT_MS, cwd: this.directory, env: { ...this.#env, ...env } };
    return (await run('setpriv', [...AS_USER, 'sh', '-ec', script], options)).stdout;
  }

  /** Starts a script as the user, in its own process group. */
  launch(script: string): ChildProcess {
    return spawn('setpriv', [...AS_USER, 'sh', '-ec', script], {
      cwd: this.directory,
      env: { ...process.env, ...this.#env },
      detached: true,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
  }

  [Symbol.dispose](): void {
    this.#temporary.remove();
  }
}

/** Saves compiling the standard library again. Go rebuilds whatever is missing from the copy. */
async function copyGoCache(target: string): Promise<void> {
  const { stdout } = await run('go', ['env', 'GOCACHE'], { timeoutMs: TIMEOUT_MS });
  mkdirSync(target, { recursive: true });
  // Another build may delete files meanwhile.
  await run('cp', ['-r', `${stdout.trim()}/.`, target], { timeoutMs: TIMEOUT_MS, expectCodes: [0, 1] });
}

/** Links the system's programs, except Node, and the toolchains on this process's PATH. */
function linkTools(bin: string): void {
  const tools = new Map(readdirSync('/usr/bin').map((name) => [name, join('/usr/bin', name)]));
  for (const name of ['node', 'nodejs']) tools.delete(name);
  for (const name of ['go', 'java', 'javac', 'mvn']) {
    const path = findTool(name);
    if (path !== null) tools.set(name, path);
  }
  // A version manager's shim may be inaccessible to the user.
  const python = execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' });
  tools.set('python3', realpathSync(python.trim()));
  mkdirSync(bin);
  for (const [name, path] of tools) symlinkSync(path, join(bin, name));
}
