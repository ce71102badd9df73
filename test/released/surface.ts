/**
 * Inventories the public surface of a build: exports, commands, options, settings, APIs, metrics and routes.
 */
import { join } from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { apiByKey } from '../../src/protocol/api-keys.ts';
import {
  ApiVersions,
  CreateTopics,
  DescribeConfigs,
  IncrementalAlterConfigs,
} from '../broker/helpers/apis.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import { withClient } from '../harness/brokers/metadata-fixtures.ts';
import { run } from '../harness/run.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { prepareGatewayBroker } from './gateway-broker.ts';
import { readRoutes, type RouteSurface } from './routes.ts';
import { prepareBroker } from './write-directories.ts';

type Table<T> = Readonly<Record<string, T>>;

/** A command as described by its help output. */
export interface CommandSurface {
  /** The usage line after the command name, such as `[options] <name...>`. */
  readonly usage: string;
  /** Option syntax, such as `-p, --port <port>`, by long name. */
  readonly options: Table<string>;
}

export interface Surface {
  /**
   * The package's runtime exports with the names of their members. Static members are prefixed with `static
   * `.
   */
  readonly exports: Table<readonly string[]>;
  /** Keyed by command path, such as `topics create`. The empty string is the program itself. */
  readonly commands: Table<CommandSurface>;
  /** Default values by resource type and setting name. */
  readonly settings: Table<Table<string | null>>;
  /** Minimum and maximum version by API name. */
  readonly apis: Table<readonly [number, number]>;
  /** Metric types by metric name. */
  readonly metrics: Table<string>;
  /** The HTTP API, by method and path. */
  readonly routes: Table<RouteSurface>;
}

const HELP_TIMEOUT_MS = 30_000;
/** Settings whose values depend on the test run or its host rather than on the build. */
const RUN_SPECIFIC_SETTINGS =
  /^(advertised\.)?listeners$|^log\.dirs?$|^odradek\.(admin\.port|cluster\.id)$|^num\.(io|network)\.threads$/;

/** Reads the public surface of a checkout whose `dist` has been built. */
export async function readSurface(checkout: string): Promise<Surface> {
  const directory = temporaryDirectory('surface');
  const adminPort = await freePort();
  const broker = await prepareBroker(checkout, directory.path, { 'odradek.admin.port': String(adminPort) });
  try {
    await broker.start();
    return await withClient(broker.port, async (client) => ({
      exports: await exportsOf(checkout),
      commands: await commandsOf(checkout),
      settings: await settingsOf(client),
      apis: await apisOf(client),
      metrics: await metricsOf(adminPort),
      routes: await routesOf(checkout, join(directory.path, 'gateway')),
    }));
  } finally {
    await broker.dispose();
    directory.remove();
  }
}

/** Uses a second broker, so that the first has the default settings. */
async function routesOf(checkout: string, root: string): Promise<Table<RouteSurface>> {
  const { broker, consoleUrl, start } = await prepareGatewayBroker(checkout, root, {});
  try {
    await start();
    return await readRoutes(consoleUrl);
  } finally {
    await broker.dispose();
  }
}

async function exportsOf(checkout: string): Promise<Table<readonly string[]>> {
  const path = pathToFileURL(join(checkout, 'dist/index.mjs')).href;
  const exported = (await import(path)) as Record<string, unknown>;
  return Object.fromEntries(Object.entries(exported).map(([name, value]) => [name, membersOf(value)]));
}

function membersOf(value: unknown): string[] {
  if (typeof value !== 'function') return [];
  const prototype = value.prototype as object | undefined;
  const builtIn = new Set(['length', 'name', 'prototype', 'constructor']);
  return [
    ...Object.getOwnPropertyNames(value).map((name) => `static ${name}`),
    ...(prototype === undefined ? [] : Object.getOwnPropertyNames(prototype)),
  ].filter((name) => !builtIn.has(name.replace('static ', '')));
}

/** Discovers all commands by recursively following the command lists in the help output. */
async function commandsOf(checkout: string): Promise<Table<CommandSurface>> {
  const commands: Record<string, CommandSurface> = {};
  const queue: string[][] = [[]];
  for (let commandPath = queue.shift(); commandPath !== undefined; commandPath = queue.shift()) {
    const program = join(checkout, 'dist/odradek.mjs');
    const { stdout } = await run(process.execPath, [program, ...commandPath, '--help'], {
      timeoutMs: HELP_TIMEOUT_MS,
    });
    // Captures each option's syntax, such as `-p, --port <port>`, and its long name.
    const options = [...stdout.matchAll(/^ {2}((?:-\w, )?(--[\w-]+)(?: [<[].+?[>\]])?)(?: {2}|$)/gm)];
    commands[commandPath.join(' ')] = {
      usage: /^Usage: odradek ?(.*)/.exec(stdout)?.[1]?.slice(commandPath.join(' ').length).trim() ?? '',
      options: Object.fromEntries(options.map(([, syntax = '', long = '']) => [long, syntax])),
    };
    const lists = stdout.matchAll(/^Commands.*:\n((?: {2}.*\n)+)/gm);
    for (const [, list = ''] of lists)
      for (const [, name = ''] of list.matchAll(/^ {2}(\w[\w-]*) /gm)) queue.push([...commandPath, name]);
  }
  return commands;
}

async function settingsOf(client: TestClient): Promise<Table<Table<string | null>>> {
  const topic = { name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  await client.call(CreateTopics, 7, { topics: [topic], timeoutMs: 10_000, validateOnly: false });
  // A group's configs can be described only after one of them has been set.
  // Operation 0 is SET, and resource type 32 is GROUP.
  const config = { name: 'consumer.session.timeout.ms', configOperation: 0, value: '45000' };
  const group = { resourceType: 32, resourceName: 'g', configs: [config] };
  await client.call(IncrementalAlterConfigs, 1, { resources: [group], validateOnly: false });
  const settings: Record<string, Table<string | null>> = {};
  for (const [kind, resourceType, resourceName] of [
    ['broker', 4, '1'],
    ['topic', 2, 't'],
    ['group', 32, 'g'],
  ] as const) {
    const resources = [{ resourceType, resourceName, configurationKeys: null }];
    const { results } = await client.call(DescribeConfigs, 4, { resources });
    const configs = (results[0]?.configs ?? []).filter(({ name }) => !RUN_SPECIFIC_SETTINGS.test(name));
    settings[kind] = Object.fromEntries(configs.map(({ name, value }) => [name, value]));
  }
  return settings;
}

async function apisOf(client: TestClient): Promise<Table<readonly [number, number]>> {
  const { apiKeys } = await client.call(ApiVersions, 4, {
    clientSoftwareName: 'surface',
    clientSoftwareVersion: '1',
  });
  return Object.fromEntries(
    apiKeys.map(({ apiKey, minVersion, maxVersion }) => [
      apiByKey(apiKey)?.name ?? String(apiKey),
      [minVersion, maxVersion] as const,
    ]),
  );
}

async function metricsOf(port: number): Promise<Table<string>> {
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  return Object.fromEntries(
    [...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name = '', type = '']) => [name, type]),
  );
}
