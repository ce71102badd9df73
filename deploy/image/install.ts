// `node install.ts ROOT TARBALL [ARCH]`: installs Odradek, with the users, paths and scripts of Apache's,
// Confluent's and Bitnami's images, into a Debian file system that has packages.txt. It must run as root or
// under fakeroot, and executes nothing from ROOT, which may be for another architecture.
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import process from 'node:process';
import { KAFKA_TOOL_NAMES } from '../../src/cli/kafka-tools/names.ts';

const USER_ID = 1000;
const BITNAMI_USER_ID = 1001;
const LIBEXEC = '/usr/local/libexec/odradek';
const TOOL_DIRECTORIES = ['/usr/bin', '/opt/kafka/bin', '/opt/bitnami/kafka/bin'];
const BUSYBOX_APPLETS = ['ip', 'less', 'netstat', 'nslookup', 'ping', 'telnet', 'vi', 'wget'];

/** Writable by the default user and by group 0. A new named volume inherits this from its mount point. */
const WRITABLE_DIRECTORIES = [
  '/bitnami',
  '/bitnami/kafka',
  '/bitnami/kafka/config',
  '/bitnami/kafka/data',
  '/etc/confluent/docker',
  '/etc/kafka',
  '/etc/kafka/docker',
  '/etc/kafka/secrets',
  '/home/appuser',
  '/home/node',
  '/mnt/shared/config',
  '/opt/bitnami/kafka',
  '/opt/bitnami/kafka/config',
  '/opt/kafka',
  '/opt/kafka/config',
  '/opt/kafka/config/kraft',
  '/run/odradek',
  '/tmp/kafka-logs',
  '/tmp/kraft-combined-logs',
  '/var/cache/odradek',
  '/var/lib/kafka',
  '/var/lib/kafka/data',
  '/var/lib/odradek',
  '/var/log/kafka',
];

/**
 * Sources by destination. Testcontainers and Compose commands edit these files, so each is a writable copy.
 */
const WRITABLE_FILES = {
  '/etc/confluent/docker/bash-config': 'scripts/bash-config',
  '/etc/confluent/docker/configure': 'scripts/hook',
  '/etc/confluent/docker/ensure': 'scripts/hook',
  '/etc/confluent/docker/run': 'scripts/run',
  '/etc/kafka/docker/bash-config': 'scripts/bash-config',
  '/etc/kafka/docker/configure': 'scripts/hook',
  '/etc/kafka/docker/configureDefaults': 'scripts/hook',
  '/etc/kafka/docker/run': 'scripts/run',
  '/etc/kafka/kafka.properties': 'config/kafka.properties',
  '/opt/bitnami/scripts/kafka/setup.sh': 'scripts/hook',
  '/opt/kafka/config/kraft/server.properties': 'config/static-quorum.properties',
  '/opt/kafka/config/server.properties': 'config/dynamic-quorum.properties',
};

/** Targets by link. */
const LINKS = {
  '/entrypoint.sh': `${LIBEXEC}/entrypoint`,
  '/etc/confluent/docker/launch': `${LIBEXEC}/launch`,
  '/etc/kafka/docker/launch': `${LIBEXEC}/launch`,
  '/opt/bitnami/scripts/kafka/entrypoint.sh': `${LIBEXEC}/entrypoint`,
  '/opt/bitnami/scripts/kafka/run.sh': `${LIBEXEC}/launch`,
  '/usr/local/bin/odradek': '../lib/node_modules/odradek/dist/odradek.mjs',
  '/run.sh': `${LIBEXEC}/launch`,
  // As in Confluent's image, whose health checks use /dev/tcp and whose init containers use `echo -e`.
  '/usr/bin/sh': 'bash',
  // Apache's and Bitnami's working directory is /, so their commands often use ./opt/kafka/bin.
  '/var/lib/odradek/opt': '/opt',
};

const [root = '', tarball = '', arch = process.arch] = process.argv.slice(2);
if (tarball === '') throw new Error('usage: node install.ts ROOT TARBALL [ARCH]');
process.umask(0o022);
installPackage();
addUsers();
installFiles();
installLinks();

/** Installs the locked dependencies, which the SBOM lists. `npm install --global` would ignore the lockfile. */
function installPackage(): void {
  const cwd = join(root, 'usr/local/lib/node_modules/odradek');
  const run = (command: string, args: string[]) => execFileSync(command, args, { cwd, stdio: 'inherit' });
  fs.mkdirSync(cwd, { recursive: true });
  run('tar', ['-xf', resolve(tarball), '--strip-components=1', '--no-same-owner']);
  fs.chmodSync(join(cwd, 'dist/odradek.mjs'), 0o755);
  const lockfile = join(cwd, 'package-lock.json');
  fs.copyFileSync(join(import.meta.dirname, '../../package-lock.json'), lockfile);
  run('npm', ['pkg', 'delete', 'devDependencies']);
  const target = ['--os=linux', `--cpu=${arch}`, '--libc=glibc'];
  run('npm', [
    'ci',
    '--omit=dev',
    '--ignore-scripts',
    '--prefer-offline',
    '--no-audit',
    '--no-fund',
    ...target,
  ]);
  fs.rmSync(lockfile);
}

function addUsers(): void {
  setEntries('/etc/passwd', [
    `node:x:${USER_ID}:${USER_ID}::/home/node:/bin/bash`,
    `appuser:x:${USER_ID}:${USER_ID}::/home/appuser:/bin/bash`,
    `kafka:x:${BITNAMI_USER_ID}:0::/home/appuser:/bin/bash`,
  ]);
  // Bitnami's volumes are writable through group 0.
  setEntries('/etc/group', ['root:x:0:node,appuser', `node:x:${USER_ID}:`, `appuser:x:${USER_ID}:`]);
}

function installFiles(): void {
  for (const path of WRITABLE_DIRECTORIES) {
    fs.mkdirSync(join(root, path), { recursive: true });
    setOwner(path, USER_ID, 0o775);
  }
  for (const [path, source] of Object.entries(WRITABLE_FILES))
    copy(join(import.meta.dirname, source), path, USER_ID, source.startsWith('scripts/') ? 0o775 : 0o664);
  for (const name of ['entrypoint', 'healthcheck', 'kafka-tool', 'launch'])
    copy(join(import.meta.dirname, 'scripts', name), `${LIBEXEC}/${name}`, 0, 0o755);
  // Setuid to Bitnami's unprivileged user, so that `launch` can open that user's volume without being root.
  // Running it takes both the default user and group 0.
  copy(join(root, 'usr/bin/setpriv'), `${LIBEXEC}/private/setpriv`, BITNAMI_USER_ID, 0o4550);
  setOwner(`${LIBEXEC}/private`, USER_ID, 0o700);
}

function installLinks(): void {
  for (const [path, target] of Object.entries(LINKS)) link(path, target);
  for (const applet of BUSYBOX_APPLETS) link(`/usr/bin/${applet}`, 'busybox');
  for (const directory of TOOL_DIRECTORIES)
    for (const name of KAFKA_TOOL_NAMES)
      for (const suffix of ['', '.sh']) link(`${directory}/${name}${suffix}`, `${LIBEXEC}/kafka-tool`);
}

/** Adds lines to a colon-separated database, replacing those with the same name. */
function setEntries(path: string, entries: readonly string[]): void {
  const lines = [...fs.readFileSync(join(root, path), 'utf8').trimEnd().split('\n'), ...entries];
  const byName = new Map(lines.map((line) => [line.split(':')[0], `${line}\n`]));
  fs.writeFileSync(join(root, path), [...byName.values()].join(''));
}

function copy(source: string, path: string, userId: number, mode: number): void {
  fs.copyFileSync(source, vacate(path));
  setOwner(path, userId, mode);
}

function link(path: string, target: string): void {
  fs.symlinkSync(target, vacate(path));
}

/** Creates the parent directory, removes any existing file, and returns the path on the host. */
function vacate(path: string): string {
  const hostPath = join(root, path);
  fs.mkdirSync(dirname(hostPath), { recursive: true });
  fs.rmSync(hostPath, { force: true });
  return hostPath;
}

function setOwner(path: string, userId: number, mode: number): void {
  fs.chownSync(join(root, path), userId, 0);
  fs.chmodSync(join(root, path), mode);
}
