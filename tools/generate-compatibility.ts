// Generates the API table in compatibility.md from the versions that a broker advertises, Kafka's
// version ranges and the handlers' header comments. `--check` only verifies that the page is up to date.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { virtualSecurityPorts } from '../sim/virtual/secrets.ts';
import { nullLogger } from '../src/base/logger.ts';
import { Random } from '../src/base/random.ts';
import { Broker } from '../src/node/broker.ts';
import { API_VERSIONS } from '../src/client/apis.ts';
import { Connection } from '../src/client/connection/connection.ts';
import { developmentConfig } from '../src/config/sources/development-profile.ts';
import { API_KEYS, type ApiDescription } from '../src/protocol/api-keys.ts';
import { VirtualClock } from '../sim/virtual/clock.ts';
import { VirtualCompute } from '../sim/virtual/compute.ts';
import { VirtualDisk } from '../sim/virtual/disk.ts';
import { VirtualHttpServer } from '../sim/virtual/http.ts';
import { VirtualInternet } from '../sim/virtual/network.ts';
import { MAX_DOC_COLUMNS } from './tidy/docs.ts';
import { listFiles, ROOT } from './tidy/source.ts';
import { writeGeneratedSection } from './generated-section.ts';

const BROKER = { host: 'broker', port: 9092 } as const;

/** Starts a simulated broker and returns the version ranges in its ApiVersions response, by API key. */
async function advertisedVersions(): Promise<Map<number, { min: number; max: number }>> {
  const clock = new VirtualClock();
  const random = new Random(1);
  const internet = new VirtualInternet({ clock, random });
  const broker = Broker.start({
    config: developmentConfig(
      { listeners: `PLAINTEXT://${BROKER.host}:${BROKER.port}`, 'log.dir': '/data' },
      { hostName: BROKER.host, workingDirectory: '/' },
    ),
    ports: {
      clock,
      disk: new VirtualDisk({ clock }),
      network: internet.host(BROKER.host),
      compute: new VirtualCompute(clock),
      http: new VirtualHttpServer(clock),
      ...virtualSecurityPorts(clock, BROKER.host),
      random,
    },
    logger: nullLogger,
  });
  await clock.drive(broker);
  const response = new Promise<Map<number, { min: number; max: number }>>((resolve, reject) => {
    const connection = new Connection(
      {
        network: internet.host('client'),
        clock,
        ...BROKER,
        clientId: 'compatibility',
        software: { name: 'odradek', version: '1' },
        requestTimeoutMs: 5_000,
        maxResponseBytes: 1 << 20,
        budget: { maxBytes: 1 << 20, usedBytes: 0 },
      },
      reject,
    );
    connection.send(
      API_VERSIONS,
      () => ({ clientSoftwareName: 'odradek', clientSoftwareVersion: '1' }),
      {},
      (outcome) => {
        if (outcome instanceof Error) return reject(outcome);
        return resolve(
          new Map(outcome.apiKeys.map((api) => [api.apiKey, { min: api.minVersion, max: api.maxVersion }])),
        );
      },
    );
  });
  return await clock.drive(response);
}

/**
 * Returns the `Omitted:` paragraph of each handler's header comment, keyed by file name without the extension
 * (the API name in kebab case).
 */
function omissions(): Map<string, string> {
  const omittedByFile = new Map<string, string>();
  for (const path of listFiles('src/{server,broker}/api/**/*.ts')) {
    const header = /^\/\*\*([\s\S]*?)\*\//.exec(readFileSync(join(ROOT, path), 'utf8'))?.[1] ?? '';
    const lines = header.split('\n').map((line) => line.replace(/^ \* ?/, ''));
    const first = lines.findIndex((line) => line.startsWith('Omitted: '));
    if (first < 0) continue;
    const end = lines.findIndex((line, i) => i > first && line.trim() === '');
    const text = lines
      .slice(first, end < 0 ? undefined : end)
      .join(' ')
      .replace('Omitted: ', '')
      .replace(/\s+/g, ' ')
      .trim();
    omittedByFile.set(
      path.replace(/^.*\//, '').replace('.ts', ''),
      text.charAt(0).toUpperCase() + text.slice(1),
    );
  }
  return omittedByFile;
}

function toKebabCase(name: string): string {
  return name.replace(/([a-z])([A-Z])/g, '$1-$2').toLowerCase();
}

function range({ min, max }: { min: number; max: number }): string {
  return min === max ? String(min) : `${min}–${max}`;
}

function stableRange(api: ApiDescription): string {
  return range({ min: api.minVersion, max: api.latestVersionUnstable ? api.maxVersion - 1 : api.maxVersion });
}

/** Renders the table of supported APIs and the list of unsupported ones. */
async function apiList(): Promise<string> {
  const advertised = await advertisedVersions();
  const omittedByApi = omissions();
  const rows: string[] = [];
  const missing: string[] = [];
  for (const api of API_KEYS.filter(({ listeners }) => listeners.includes('broker'))) {
    const supported = advertised.get(api.key);
    if (supported === undefined) missing.push(api.name);
    else {
      const omitted = omittedByApi.get(toKebabCase(api.name)) ?? '';
      rows.push(`| ${api.key} | ${api.name} | ${range(supported)} | ${stableRange(api)} | ${omitted} |`);
    }
  }
  const summary =
    missing.length === 0
      ? 'These are all the stable APIs that a Kafka broker serves.'
      : `These APIs are not implemented and not advertised: ${missing.join(', ')}.`;
  return `| key | API | versions | Kafka versions | not supported |
| --- | --- | --- | --- | --- |
${rows.join('\n')}

${wrap(summary)}
`;
}

/** Wraps text to the line limit of the docs. */
function wrap(text: string): string {
  return text.replaceAll(new RegExp(`(.{1,${MAX_DOC_COLUMNS - 1}})(?: |$)`, 'g'), '$1\n').trimEnd();
}

writeGeneratedSection('docs/reference/compatibility.md', await apiList());
// The broker is never shut down, so exit explicitly.
process.exit();
