import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseMetaProperties } from '../../../src/log/directory/meta-properties.ts';
import { BrokerProcess } from '../brokers/broker-process.ts';
import type { FormatOptions, NodeProgram } from './node-program.ts';

/** The value of `process.roles`. */
export type Roles = 'controller' | 'broker' | 'broker,controller';

/** A node's addresses, directory and configuration, independent of the program that runs it. */
export interface NodeSpec {
  readonly id: number;
  readonly roles: Roles;
  /** Host of both listeners. */
  readonly host: string;
  /** Client listener port, or null for a controller-only node. */
  readonly port: number | null;
  /** Controller listener port, or null for a broker-only node. */
  readonly controllerPort: number | null;
  /** Existing directory that holds `data/` and `server.properties`. */
  readonly directory: string;
  /** File that receives a copy of the node's output. */
  readonly logFile?: string;
  /** Contents of `server.properties`. */
  readonly properties: Readonly<Record<string, string>>;
}

/**
 * A cluster node: its configuration, its data directory and the program that runs it. The program can be
 * replaced between restarts.
 */
export class ClusterNode {
  readonly spec: NodeSpec;
  readonly propertiesFile: string;
  #program: NodeProgram;
  #process: BrokerProcess;
  #changes: Readonly<Record<string, string | null>> = {};

  constructor(spec: NodeSpec, program: NodeProgram) {
    this.spec = spec;
    this.propertiesFile = join(spec.directory, 'server.properties');
    this.#program = program;
    this.#process = this.#createProcess();
    this.configure({});
  }

  get id(): number {
    return this.spec.id;
  }

  get program(): NodeProgram {
    return this.#program;
  }

  /** The process of the current program. */
  get process(): BrokerProcess {
    return this.#process;
  }

  get dataDirectory(): string {
    return join(this.spec.directory, 'data');
  }

  /** The directory ID from `meta.properties`. */
  get directoryId(): string {
    const { directoryId } = parseMetaProperties(
      readFileSync(join(this.dataDirectory, 'meta.properties'), 'utf8'),
    );
    if (directoryId === null) throw new Error(`${this.dataDirectory} has no directory ID`);
    return directoryId;
  }

  /** Address for `--bootstrap-controller`. */
  get controllerAddress(): string {
    if (this.spec.controllerPort === null) throw new Error(`node ${this.id} is not a controller`);
    return `${this.spec.host}:${this.spec.controllerPort}`;
  }

  /**
   * Writes the configuration for the next start: `spec.properties`, overridden by `changes`. Changes from
   * earlier calls are discarded. Null removes a setting.
   */
  configure(changes: Readonly<Record<string, string | null>>): void {
    this.#changes = changes;
    const lines = Object.entries({ ...this.spec.properties, ...changes }).flatMap(([name, value]) =>
      value === null ? [] : `${name}=${value}\n`,
    );
    writeFileSync(this.propertiesFile, lines.join(''));
  }

  /** Overrides settings on top of the configuration that was last written. */
  amend(changes: Readonly<Record<string, string>>): void {
    this.configure({ ...this.#changes, ...changes });
  }

  /** Returns a setting of the configuration that was last written. */
  setting(name: string): string | null {
    return { ...this.spec.properties, ...this.#changes }[name] ?? null;
  }

  async format(clusterId: string, formatOptions: FormatOptions, releaseVersion?: string): Promise<void> {
    await this.#program.format(this.propertiesFile, clusterId, formatOptions, releaseVersion);
  }

  /** Replaces the program. The node must be stopped. */
  changeProgram(program: NodeProgram): void {
    if (this.#process.running) throw new Error(`node ${this.id} is still running`);
    this.#program = program;
    this.#process = this.#createProcess();
  }

  #createProcess(): BrokerProcess {
    const { id, host, port, controllerPort, logFile } = this.spec;
    return new BrokerProcess({
      name: `${this.#program.name} ${id}`,
      ...this.#program.command(this.propertiesFile),
      port: port ?? (controllerPort as number),
      host,
      ...(logFile === undefined ? {} : { logFile }),
      startTimeoutMs: this.#program.startTimeoutMs,
    });
  }
}
