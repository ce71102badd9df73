import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { TestContext } from 'node:test';
import { CACHE_DIRECTORY, findTool, IN_CI, ROOT_DIRECTORY, skipOrFail, toolOrSkip } from '../environment.ts';
import { type RunOptions, type RunResult, run } from '../run.ts';

const JAVA_DIRECTORY = join(ROOT_DIRECTORY, 'test', 'java');

/** The Maven goal that copies jars, pinned for reproducibility. */
const COPY_GOAL = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies';

/** A cold cache requires a download of about 55 MB. */
const DOWNLOAD_TIMEOUT_MS = 600_000;

/** Covers running a tool once and writing its class data archive. */
const ARCHIVE_TIMEOUT_MS = 120_000;

/** A small heap and no C2 compiler, because the tools are short-lived. */
const TOOL_FLAGS = ['-Xmx256m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-Xshare:auto'];

/** The Apache Kafka releases that tests run. */
export type KafkaVersion = '2.1.1' | '2.8.2' | '3.9.2' | '4.2.1' | '4.3.2' | '4.4.0';

/** The files in `test/java` that list the jars of a class path. */
type Pom = 'pom.xml' | 'broker.xml' | 'streams.xml' | 'dead-letters.xml' | 'avro.xml' | 'zookeeper.xml';

const DEFAULT_VERSION: KafkaVersion = '4.2.1';

/** Runs Apache Kafka's Java programs by main class. */
export class KafkaTools {
  /** Path of the `java` executable. */
  readonly java: string;
  readonly version: KafkaVersion;
  readonly #jarDirectory: string;

  private constructor(java: string, version: KafkaVersion, jarDirectory: string) {
    this.java = java;
    this.version = version;
    this.#jarDirectory = jarDirectory;
  }

  /**
   * Returns the tools, downloading them on first use (see `provideJars`). If Java or the jars are
   * unavailable, skips the test and returns null.
   * @param pom the file that lists the jars.
   * @throws Error in CI instead of skipping.
   */
  static async orSkip(
    t: TestContext,
    pom: Pom = 'pom.xml',
    version: KafkaVersion = DEFAULT_VERSION,
  ): Promise<KafkaTools | null> {
    const java = toolOrSkip(t, 'java');
    if (java === null) return null;
    try {
      return new KafkaTools(java, version, await provideJars(pom, version));
    } catch (error) {
      if (IN_CI) throw error;
      skipOrFail(
        t,
        `cannot download Apache Kafka's jars: ${error instanceof Error ? error.message : String(error)}`,
      );
      return null;
    }
  }

  /**
   * Returns the tools for use outside a test.
   * @throws Error if Java or the jars are unavailable.
   */
  static async provide(version: KafkaVersion = DEFAULT_VERSION, pom: Pom = 'pom.xml'): Promise<KafkaTools> {
    const java = findTool('java');
    if (java === null) throw new Error('java is not installed');
    return new KafkaTools(java, version, await provideJars(pom, version));
  }

  /** The main class of DumpLogSegments, whose package depends on the release. */
  get dumpLogSegments(): string {
    return this.version === '4.4.0'
      ? 'org.apache.kafka.tools.DumpLogSegments'
      : 'kafka.tools.DumpLogSegments';
  }

  /**
   * Returns the class path of a broker plugin, downloading its jars on first use.
   * @throws Error if the jars are unavailable.
   */
  async pluginClassPath(pom: 'tiered-storage.xml'): Promise<string> {
    return join(await provideJars(pom, this.version), '*');
  }

  /** Returns the `java` arguments that run a main class with all Kafka jars on the class path. */
  javaArguments(mainClass: string, args: readonly string[], flags: readonly string[] = TOOL_FLAGS): string[] {
    return [
      ...flags,
      // The codecs use JNI and `Unsafe`, about which the JVM would warn on stderr.
      '--enable-native-access=ALL-UNNAMED',
      '--sun-misc-unsafe-memory-access=allow',
      `-Dlog4j2.configurationFile=${join(JAVA_DIRECTORY, 'log4j2.xml')}`,
      '-cp',
      join(this.#jarDirectory, '*'),
      mainClass,
      ...args,
    ];
  }

  /**
   * Runs a main class to completion.
   * @param archive a file written by `archiveClasses`.
   * @throws Error under the same conditions as `run`.
   */
  async run(
    mainClass: string,
    args: readonly string[],
    options: RunOptions,
    archive?: string,
  ): Promise<RunResult> {
    // The JVM would report on stdout that the JDK's base archive lacks `--enable-native-access`.
    const archiveFlags = archive === undefined ? [] : [`-XX:SharedArchiveFile=${archive}`, '-Xlog:cds=off'];
    const flags = [...TOOL_FLAGS, ...archiveFlags];
    return await run(this.java, this.javaArguments(mainClass, args, flags), options);
  }

  /**
   * Runs a main class once and writes a class data sharing archive, which makes later runs start much faster.
   * @throws Error under the same conditions as `run`.
   */
  async archiveClasses(archive: string, mainClass: string, args: readonly string[]): Promise<void> {
    const flags = [...TOOL_FLAGS, `-XX:ArchiveClassesAtExit=${archive}`];
    await run(this.java, this.javaArguments(mainClass, args, flags), { timeoutMs: ARCHIVE_TIMEOUT_MS });
  }
}

/**
 * Returns a directory with the jars listed in a POM in `test/java`, downloading them with Maven if necessary.
 * It is cached in `$ODRADEK_CACHE` or `~/.cache/odradek`, keyed by the version and the POM's hash. The
 * directory is renamed into place, so it is complete if it exists.
 */
async function provideJars(pomName: string, version: KafkaVersion): Promise<string> {
  const pom = join(JAVA_DIRECTORY, pomName);
  const content = readFileSync(pom);
  const digest = createHash('sha256').update(content).digest('hex').slice(0, 8);
  const directory = join(CACHE_DIRECTORY, `kafka-${version}-${digest}`);
  if (existsSync(directory)) return directory;

  const maven = findTool('mvn');
  if (maven === null) throw new Error(`mvn is not installed and ${directory} does not exist`);
  const partial = `${directory}.${process.pid}`;
  mkdirSync(partial, { recursive: true });
  try {
    await run(
      maven,
      [
        '-B',
        '-q',
        '-f',
        pom,
        COPY_GOAL,
        `-Dkafka.version=${version}`,
        '-DincludeScope=runtime',
        `-DoutputDirectory=${partial}`,
      ],
      { timeoutMs: DOWNLOAD_TIMEOUT_MS },
    );
    writeFileSync(join(partial, 'jars.txt'), `${readdirSync(partial).sort().join('\n')}\n`);
    if (!existsSync(directory)) renameSync(partial, directory);
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return directory;
}
