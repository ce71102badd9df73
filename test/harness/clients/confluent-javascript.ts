/** Installs Confluent's JavaScript schema registry client on first use and caches it outside the repository. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { homedir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import type { SchemaReference } from '../../../src/schema/format.ts';
import { findTool } from '../environment.ts';
import { run } from '../run.ts';

const VERSION = '1.10.1';
const PROTOBUF_VERSION = '2.17.0';
const INSTALL_TIMEOUT_MS = 600_000;

export interface SchemaInfo {
  readonly schema: string;
  readonly schemaType?: string;
  readonly references?: readonly SchemaReference[];
  readonly metadata?: { readonly properties: Readonly<Record<string, string>> };
}

export interface SchemaMetadata extends SchemaInfo {
  readonly id: number;
  readonly guid: string;
  readonly subject: string;
  readonly version: number;
}

/** The methods of `SchemaRegistryClient` that the tests call. The package is absent during type checks. */
export interface ConfluentClient {
  register(subject: string, schema: SchemaInfo): Promise<number>;
  registerFullResponse(subject: string, schema: SchemaInfo): Promise<SchemaMetadata>;
  getId(subject: string, schema: SchemaInfo): Promise<number>;
  getVersion(subject: string, schema: SchemaInfo, normalize?: boolean, deleted?: boolean): Promise<number>;
  getBySubjectAndId(subject: string, id: number): Promise<SchemaInfo>;
  getByGuid(guid: string): Promise<SchemaInfo>;
  getSchemaMetadata(subject: string, version: number, deleted?: boolean): Promise<SchemaMetadata>;
  getLatestSchemaMetadata(subject: string): Promise<SchemaMetadata>;
  getLatestWithMetadata(subject: string, properties: Record<string, string>): Promise<SchemaMetadata>;
  getAllSubjects(): Promise<string[]>;
  getAllVersions(subject: string): Promise<number[]>;
  deleteSubject(subject: string, permanent?: boolean): Promise<number[]>;
  deleteSubjectVersion(subject: string, version: number, permanent?: boolean): Promise<number>;
  testSubjectCompatibility(subject: string, schema: SchemaInfo): Promise<boolean>;
  testCompatibility(subject: string, version: number, schema: SchemaInfo): Promise<boolean>;
  getCompatibility(subject: string): Promise<string>;
  updateCompatibility(subject: string, level: string): Promise<string>;
  getDefaultCompatibility(): Promise<string>;
  updateDefaultCompatibility(level: string): Promise<string>;
  getConfig(subject: string): Promise<object>;
  updateConfig(subject: string, config: object): Promise<object>;
}

export interface ConfluentSerializer {
  serialize(topic: string, value: object): Promise<Buffer>;
}

export interface ConfluentDeserializer {
  deserialize(topic: string, bytes: Buffer): Promise<object>;
}

type Format = 'Avro' | 'Protobuf' | 'Json';
type SerdeClass<T> = new (client: ConfluentClient, serdeType: 'VALUE', config: object) => T;

type ConfluentModule = Record<`${Format}Serializer`, SerdeClass<ConfluentSerializer>> &
  Record<`${Format}Deserializer`, SerdeClass<ConfluentDeserializer>> & {
    readonly SchemaRegistryClient: new (config: { baseURLs: string[] }) => ConfluentClient;
  };

/** The part of `@bufbuild/protobuf` that stands in for generated code. */
interface ProtobufModule {
  readonly FileDescriptorSetSchema: object;
  readonly create: (descriptor: object, value: object) => object;
  readonly fromJson: (descriptor: object, json: object) => object;
  readonly createFileRegistry: (files: object) => { getMessage(name: string): object };
}

export interface ConfluentJavaScript {
  readonly confluent: ConfluentModule;
  readonly protobuf: ProtobufModule;
}

export async function provideConfluentJavaScript(): Promise<ConfluentJavaScript> {
  const cache = process.env['ODRADEK_CACHE'] ?? join(homedir(), '.cache', 'odradek');
  const directory = join(cache, `confluent-schemaregistry-${VERSION}`);
  const manifest = join(directory, 'package.json');
  if (!existsSync(join(directory, '.complete'))) {
    const npm = findTool('npm');
    assert.ok(npm !== null, 'npm is not installed');
    mkdirSync(directory, { recursive: true });
    writeFileSync(manifest, JSON.stringify({ private: true }));
    const packages = [`@confluentinc/schemaregistry@${VERSION}`, `@bufbuild/protobuf@${PROTOBUF_VERSION}`];
    await run(npm, ['install', '--ignore-scripts', ...packages], {
      timeoutMs: INSTALL_TIMEOUT_MS,
      cwd: directory,
    });
    writeFileSync(join(directory, '.complete'), '');
  }
  const load = createRequire(manifest);
  return {
    confluent: load('@confluentinc/schemaregistry') as ConfluentModule,
    protobuf: { ...load('@bufbuild/protobuf'), ...load('@bufbuild/protobuf/wkt') } as ProtobufModule,
  };
}
