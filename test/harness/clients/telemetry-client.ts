import assert from 'node:assert/strict';
import { errorName } from '../../../src/base/errors.ts';
import { type Uuid, ZERO_UUID } from '../../../src/base/uuid.ts';
import type { Admin } from '../../../src/client/admin/admin.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../../src/client/admin/configs.ts';
import { defineCall } from '../../../src/client/apis.ts';
import type { Call } from '../../../src/client/call.ts';
import { type Done, toPromise } from '../../../src/client/client-error.ts';
import { type ClientPorts, Cluster } from '../../../src/client/cluster.ts';
import {
  GetTelemetrySubscriptionsRequest,
  GetTelemetrySubscriptionsResponse,
} from '../../../src/protocol/messages/get-telemetry-subscriptions.ts';
import {
  PushTelemetryRequest,
  PushTelemetryResponse,
} from '../../../src/protocol/messages/push-telemetry.ts';

const GET_SUBSCRIPTIONS = defineCall(GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse);
const PUSH = defineCall(PushTelemetryRequest, PushTelemetryResponse);

/** Sends single telemetry requests over one connection. */
export class TelemetryClient {
  instanceId: Uuid = ZERO_UUID;
  subscriptionId = 0;
  readonly #cluster: Cluster;

  constructor(ports: ClientPorts, address: string, clientId: string) {
    this.#cluster = new Cluster(ports, { bootstrap: [address], clientId });
  }

  /** Adopts the IDs of a successful response. */
  async getSubscription(): Promise<GetTelemetrySubscriptionsResponse> {
    const response = await this.#send(GET_SUBSCRIPTIONS, { clientInstanceId: this.instanceId });
    if (response.errorCode === 0) {
      this.instanceId = response.clientInstanceId;
      this.subscriptionId = response.subscriptionId;
    }
    return response;
  }

  /** Returns the name of the error code. */
  async push(metrics: Buffer, overrides: Partial<PushTelemetryRequest> = {}): Promise<string> {
    const { instanceId: clientInstanceId, subscriptionId } = this;
    const request = { clientInstanceId, subscriptionId, terminating: false, compressionType: 0, metrics };
    return errorName((await this.#send(PUSH, { ...request, ...overrides })).errorCode);
  }

  close(): void {
    this.#cluster.close();
  }

  #send<Request, Response>(call: Call<Request, Response>, request: Request): Promise<Response> {
    return toPromise((done: Done<Response>) => this.#cluster.send('any', call, () => request, {}, done));
  }
}

/** Sets the configs of a client metrics subscription. A null value deletes the config. */
export async function alterSubscription(
  admin: Admin,
  name: string,
  configs: Readonly<Record<string, string | null>>,
): Promise<void> {
  const changes = Object.entries(configs).map(([config, value]) => ({
    name: config,
    operation: value === null ? ConfigOperation.DELETE : ConfigOperation.SET,
    value,
  }));
  const [result] = await alterConfigs(admin, [{ type: ResourceType.CLIENT_METRICS, name }], changes);
  assert.equal(result?.error, null);
}
