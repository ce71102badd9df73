/** Runs a gateway in the test's own thread, on free loopback ports. */
import { LineLogger } from '../../../src/base/logger.ts';
import type { GatewayConfig } from '../../../src/gateway/config.ts';
import { startGateway } from '../../../src/gateway/gateway.ts';
import { accessFromProperties } from '../../../src/gateway/host/cluster-access.ts';
import type { Clock } from '../../../src/io/clock.ts';
import { findPackageFile } from '../../../src/io/node/package-files.ts';
import { createWorkerPorts } from '../../../src/io/node/ports.ts';

export interface TestGatewayOptions {
  readonly bootstrap: string | readonly string[];
  /** Kafka client properties. Their credentials are used only by the registry, for its topic. */
  readonly properties?: Readonly<Record<string, string>>;
  readonly schemaRegistry?: boolean;
  readonly readOnly?: boolean;
  readonly pathPrefix?: string;
  readonly overrides?: Partial<GatewayConfig>;
  readonly clock?: Clock;
}

export interface ApiResponse {
  readonly status: number;
  readonly headers: Headers;
  /** Parsed if the response is JSON, and otherwise text. */
  // oxlint-disable-next-line typescript/no-explicit-any
  readonly body: any;
}

export type ApiCall = (
  method: string,
  path: string,
  body?: unknown,
  headers?: Readonly<Record<string, string>>,
) => Promise<ApiResponse>;

export interface TestGateway {
  /** Ends with a slash. */
  readonly url: string;
  /** Has no trailing slash. Empty without `schemaRegistry`. */
  readonly registryUrl: string;
  /** Sends a request to a path under /api/v1, such as `/topics`. */
  readonly api: ApiCall;
  /** @throws Error if the gateway has logged an error */
  close(): Promise<void>;
}

export async function startTestGateway(options: TestGatewayOptions): Promise<TestGateway> {
  const { schemaRegistry = false, readOnly = false, pathPrefix = '' } = options;
  const store = {
    bootstrap: [options.bootstrap].flat().flatMap((servers) => servers.split(',')),
    properties: new Map(Object.entries(options.properties ?? {})),
  };
  const address = { host: '127.0.0.1', port: 0 };
  const config: GatewayConfig = {
    access: accessFromProperties(store),
    console: { ...address, readOnly, pathPrefix },
    registry: schemaRegistry ? { ...address, topic: '_schemas', store, readOnly } : null,
    externalRegistry: null,
    keyStore: null,
    allowedHosts: [],
    ...options.overrides,
  };
  const errors: Error[] = [];
  const logger = new LineLogger({}, (level, message, _inherited, fields) => {
    if (level === 'error') errors.push(new Error(message, { cause: fields?.['error'] }));
  });
  const ports = { ...createWorkerPorts(), ...(options.clock && { clock: options.clock }) };
  // Workers start in less than half the time from the bundle.
  const gateway = await startGateway(config, ports, logger, findPackageFile('gateway.cjs'));
  const url = gateway.urls.console ?? '';
  return {
    url,
    registryUrl: gateway.urls.schemaRegistry ?? '',
    api: jsonClient(`${url}api/v1`),
    async close() {
      await gateway.close();
      await new Promise<void>((done) => ports.network.shutdown(done));
      await new Promise<void>((done) => ports.disk.close(done));
      if (errors[0] !== undefined) throw errors[0];
    },
  };
}

/** Returns a function that sends JSON requests to paths under `baseUrl`. */
export function jsonClient(baseUrl: string): ApiCall {
  return async (method, path, body, headers = {}) => {
    const response = await fetch(`${baseUrl}${path}`, {
      method,
      headers: { ...(body === undefined ? {} : { 'content-type': 'application/json' }), ...headers },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    const isJson = /[/+]json\b/.test(response.headers.get('content-type') ?? '');
    return { status: response.status, headers: response.headers, body: isJson ? JSON.parse(text) : text };
  };
}

export function basicAuth(user: string, password: string): { readonly authorization: string } {
  return { authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` };
}
