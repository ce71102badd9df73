/** Assembles a root file system from Debian's packages without running any of their code. */
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { runTool } from '../command.ts';
import type { Component } from '../release.ts';

/** The release of the Dockerfile's base image. */
export const DEBIAN_SUITE = 'trixie';

const MERGE_USR = 'for name in bin sbin lib lib64; do mkdir -p "$1/usr/$name"; ln -s "usr/$name" "$1"; done';
/** Vulnerability scanners read dpkg's database. */
const RECORD_PACKAGES =
  'mkdir -p "$1/var/lib/dpkg"; for deb in "$1"/var/cache/apt/archives/*.deb; do dpkg-deb --field "$deb"; ' +
  'echo "Status: install ok installed"; echo; done > "$1/var/lib/dpkg/status"';

/** Documentation other than copyright files, locale data, and what mmdebstrap takes from the host. */
const UNWANTED = [
  'dev/*',
  'etc/{apt,hostname,resolv.conf}',
  'usr/lib/*/gconv',
  'usr/share/{bash-completion,info,lintian,locale,man}',
  'usr/share/doc/*/!(copyright)',
  'var/{cache,lib,log}/apt',
];

/** Extracts the packages and their dependencies into `root`. apt verifies Debian's signatures. */
export async function extractDebian(
  root: string,
  architecture: string,
  packages: readonly string[],
): Promise<Component[]> {
  const options = [
    '--mode=chrootless',
    '--variant=extract',
    `--architectures=${architecture}`,
    `--include=${packages.join()}`,
    `--setup-hook=${MERGE_USR}`,
    `--extract-hook=${RECORD_PACKAGES}`,
  ];
  await runTool('mmdebstrap', [...options, DEBIAN_SUITE, root], dirname(root));
  for (const path of fs.globSync(UNWANTED, { cwd: root }))
    fs.rmSync(join(root, path), { recursive: true, force: true });
  await runTool('chmod', ['--recursive', 'ug-s', '.'], root);
  configure(root);
  const status = fs.readFileSync(join(root, 'var/lib/dpkg/status'), 'utf8');
  return status
    .trim()
    .split('\n\n')
    .map((paragraph) => componentOf(root, paragraph));
}

/** Does the part of the maintainer scripts' work that the image needs. */
function configure(root: string): void {
  for (const name of ['passwd', 'group'])
    fs.copyFileSync(join(root, `usr/share/base-passwd/${name}.master`), join(root, 'etc', name));
  fs.copyFileSync(join(root, 'usr/share/libc-bin/nsswitch.conf'), join(root, 'etc/nsswitch.conf'));
  for (const [name, target] of Object.entries({ awk: 'mawk', nc: 'nc.openbsd', which: 'which.debianutils' }))
    fs.symlinkSync(target, join(root, 'usr/bin', name));
  fs.mkdirSync(join(root, 'usr/local/bin'), { recursive: true });
  fs.rmSync(join(root, 'var/run'), { recursive: true, force: true });
  fs.symlinkSync('../run', join(root, 'var/run'));
  const certificates = fs.globSync('usr/share/ca-certificates/*/*.crt', { cwd: root }).sort();
  fs.writeFileSync(
    join(root, 'etc/ssl/certs/ca-certificates.crt'),
    certificates.map((path) => fs.readFileSync(join(root, path), 'utf8')).join('\n'),
  );
}

function componentOf(root: string, paragraph: string): Component {
  const field = (key: string): string => new RegExp(`^${key}: (.*)$`, 'm').exec(paragraph)?.[1] ?? '';
  const [name, version] = [field('Package'), field('Version')];
  const id = [name, version].map((part) => part.replaceAll('+', '%2B')).join('@');
  // The other packages' copyright files refer to the license texts that this one installs.
  const shared =
    name === 'base-files' ? fs.globSync('usr/share/common-licenses/*', { cwd: root }).sort() : [];
  const texts = [`usr/share/doc/${name}/copyright`, ...shared].map((path) =>
    fs.readFileSync(join(root, path), 'utf8'),
  );
  return {
    name,
    version,
    purl: `pkg:deb/debian/${id}?arch=${field('Architecture')}&distro=${DEBIAN_SUITE}`,
    licenseText: [...new Set(texts)].join('\n'),
  };
}
