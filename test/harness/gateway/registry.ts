/** Runs a schema registry in the test's thread and calls its REST API without a socket. */
import assert from 'node:assert/strict';
import { after } from 'node:test';
import { LineLogger, type LogFields, nullLogger } from '../../../src/base/logger.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { Caller } from '../../../src/gateway/auth/caller.ts';
import { startRegistry } from '../../../src/gateway/registry/registry.ts';
import type { RegistryOptions, RegistryService } from '../../../src/gateway/registry/service.ts';
import type { Workers } from '../../../src/gateway/workers/tasks.ts';
import { POOL_LIMITS, WorkerPool } from '../../../src/gateway/workers/worker-pool.ts';
import { NodeClock } from '../../../src/io/node/clock.ts';
import { nodeSecurityPorts } from '../../../src/io/node/security-ports.ts';
import type { PeerSecurity } from '../../../src/security/peer-security.ts';
import { realPorts } from '../clients/real-ports.ts';
import { reportLog } from '../error-guard.ts';

/** Shared by a file's registries, because a worker takes longer to start than most tests take to run. */
export const sharedWorkers: Workers = new WorkerPool({
  ...POOL_LIMITS,
  clock: new NodeClock({}),
  logger: nullLogger,
});
after(() => sharedWorkers.close());

export interface TestRegistryOptions {
  readonly workers?: RegistryOptions['workers'];
  readonly topic?: string;
  readonly readOnly?: boolean;
  /** Identifies the registry's own requests, for `failNext`. */
  readonly clientId?: string;
  /** How far the registry's wall clock is behind, which ages the records that it writes. */
  readonly clockLagMs?: number;
}

/** The fields of a schema in a response. */
export interface SchemaJson {
  readonly id: number;
  readonly version: number;
  readonly subject: string;
  readonly guid: string;
  readonly schema: string;
  readonly [field: string]: unknown;
}

/** Returns an Avro record. A field is a string with a default if its name ends with `?`, or else an int. */
export function avroRecord(name: string, ...fields: string[]): string {
  return JSON.stringify({
    type: 'record',
    name,
    fields: fields.map((field) =>
      field.endsWith('?')
        ? { name: field.slice(0, -1), type: 'string', default: '' }
        : { name: field, type: 'int' },
    ),
  });
}

/** The REST API as one caller sees it. A request is written as `GET /subjects`. */
export class RegistryApi {
  readonly fetch: (path: string, init?: RequestInit) => Promise<Response>;

  constructor(fetch: RegistryApi['fetch']) {
    this.fetch = fetch;
  }

  /** Returns the body of a request that must succeed. */
  async ok<T = SchemaJson>(request: string, body?: object): Promise<T> {
    const response = await this.#send(request, body);
    const text = await response.text();
    assert.equal(response.status, 200, `${request}: ${text}`);
    return JSON.parse(text) as T;
  }

  /** Returns the `error_code`, or 0 if the request succeeds. */
  async code(request: string, body?: object): Promise<number> {
    const response = await this.#send(request, body);
    const text = await response.text();
    if (response.ok) return 0;
    const { error_code: code } = JSON.parse(text) as { error_code: number };
    assert.equal(String(response.status), String(code).slice(0, 3), text);
    return code;
  }

  register(subject: string, schema: string, fields: object = {}): Promise<SchemaJson> {
    return this.ok(`POST /subjects/${encodeURIComponent(subject)}/versions`, { schema, ...fields });
  }

  #send(request: string, body?: object): Promise<Response> {
    const [method = '', path = ''] = request.split(' ');
    const headers = { 'Content-Type': 'application/vnd.schemaregistry.v1+json' };
    return this.fetch(
      path,
      body === undefined ? { method } : { method, headers, body: JSON.stringify(body) },
    );
  }
}

export class TestRegistry {
  readonly api: RegistryApi;
  readonly admin: Admin;
  readonly logs: { readonly fields: LogFields }[] = [];
  readonly #real = realPorts();
  readonly #ports = { ...nodeSecurityPorts, ...this.#real.ports };
  readonly #service: RegistryService;
  readonly #callers: Caller[] = [];
  #closing: Promise<void> | null = null;

  constructor(bootstrap: string, options: TestRegistryOptions = {}) {
    const { topic = '_schemas', readOnly = false, clientId = 'registry', workers = sharedWorkers } = options;
    const logger = new LineLogger({}, (level, message, _inherited, fields = {}) => {
      this.logs.push({ fields });
      reportLog(level, message, fields);
    });
    this.#ports.clock.wallMs = () => Date.now() - (options.clockLagMs ?? 0);
    const clientOptions = { bootstrap: bootstrap.split(','), clientId };
    this.#service = startRegistry({ ports: this.#ports, clientOptions, topic, readOnly, workers, logger });
    this.admin = new Admin(this.#ports, { bootstrap: clientOptions.bootstrap });
    this.api = this.connect(bootstrap);
  }

  /** Returns the API for a new caller, who has no cached permissions. */
  connect(bootstrap: string, security?: PeerSecurity): RegistryApi {
    const caller = new Caller(null, this.#ports, {
      bootstrap: bootstrap.split(','),
      ...(security && { security }),
    });
    this.#callers.push(caller);
    return new RegistryApi((path, init) =>
      this.#service.handle(new Request(`http://localhost${path}`, init), caller),
    );
  }

  close(): Promise<void> {
    this.#closing ??= this.#service.close().then(() => {
      for (const client of [this.admin, ...this.#callers]) client.close();
      return this.#real.close();
    });
    return this.#closing;
  }
}

/** Starts a registry that is closed when the test ends. */
export function startTestRegistry(
  t: { after(cleanup: () => Promise<void>): void },
  bootstrap: string,
  options: TestRegistryOptions = {},
): TestRegistry {
  const registry = new TestRegistry(bootstrap, options);
  t.after(() => registry.close());
  return registry;
}
