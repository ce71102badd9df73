/** Builds packages/java into one jar with its POM and the executables. Needs Maven and a JDK. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../tidy/source.ts';
import { runTool } from './command.ts';
import { type PackedExecutable, packedExecutables } from './packed-executable.ts';
import type { Arch, Artifact, Release } from './release.ts';
import { type Files, readFiles, writeZip, type ZipEntry, zipEntries } from './zip.ts';

const PACKAGE = join(ROOT, 'packages/java');
/** The values of Java's `os.arch` property. */
const JAVA_ARCHS: Readonly<Record<Arch, string>> = { x64: 'amd64', arm64: 'aarch64' };
/** Maven's `install-file` goal reads the coordinates and dependencies from here. */
const MAVEN_DIRECTORY = 'META-INF/maven/odradek/odradek-junit';

export async function buildJar(release: Release): Promise<Artifact[]> {
  const { version } = release;
  const pom = readFileSync(join(PACKAGE, 'pom.xml'), 'utf8').replace('0-SNAPSHOT', version);
  const executables = await packedExecutables(release);
  const classes = await compile(release, pom, executables);
  const entries = zipEntries({
    'META-INF/MANIFEST.MF': `Manifest-Version: 1.0\nAutomatic-Module-Name: odradek.junit\nImplementation-Version: ${version}\n`,
    'META-INF/LICENSE': readFileSync(join(ROOT, 'LICENSE')),
    [`${MAVEN_DIRECTORY}/pom.xml`]: pom,
    [`${MAVEN_DIRECTORY}/pom.properties`]: `groupId=odradek\nartifactId=odradek-junit\nversion=${version}\n`,
    ...classes,
  });
  const file = `odradek-junit-${version}.jar`;
  await writeZip(release, file, [...entries, ...executables.flatMap(executableEntries)]);
  return [{ file, components: executables.flatMap(({ components }) => components) }];
}

async function compile(
  release: Release,
  pom: string,
  executables: readonly PackedExecutable[],
): Promise<Files> {
  const project = join(release.workDirectory, 'jar');
  cpSync(join(PACKAGE, 'src/main'), join(project, 'src/main'), { recursive: true });
  writeFileSync(join(project, 'pom.xml'), pom);
  const source = join(project, 'src/main/java/odradek/junit/Executable.java');
  const bundled = executables.map(
    ({ arch, sha256, sizeBytes, loader }) =>
      `"linux-${JAVA_ARCHS[arch]}", new Bundled("${sha256.toString('hex')}", ${sizeBytes}L, "${loader}")`,
  );
  writeFileSync(source, readFileSync(source, 'utf8').replace('Map.of()', `Map.of(${bundled.join(', ')})`));
  await runTool('mvn', ['--batch-mode', '--quiet', 'compiler:compile'], project);
  return readFiles(join(project, 'target/classes'), '**/*.class');
}

function executableEntries({ arch, gzip, licenses }: PackedExecutable): ZipEntry[] {
  const directory = `odradek/junit/linux-${JAVA_ARCHS[arch]}`;
  return [
    { path: `${directory}/odradek`, gzip, isExecutable: true },
    ...zipEntries({ [`${directory}/licenses.txt`]: licenses }),
  ];
}
