/**
 * GetTelemetrySubscriptions and PushTelemetry, version 0 (KIP-714). As in Kafka, they require no ACL. Unlike
 * in Kafka, they are always advertised, because the exporter is built in.
 */
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  GetTelemetrySubscriptionsRequest,
  GetTelemetrySubscriptionsResponse,
} from '../../../protocol/messages/get-telemetry-subscriptions.ts';
import { PushTelemetryRequest, PushTelemetryResponse } from '../../../protocol/messages/push-telemetry.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { ClientTelemetry } from './client-telemetry.ts';

export function telemetryApis(telemetry: ClientTelemetry): ApiHandler[] {
  return [
    api({
      apiKey: ApiKey.GET_TELEMETRY_SUBSCRIPTIONS,
      minVersion: 0,
      maxVersion: 0,
      request: GetTelemetrySubscriptionsRequest,
      response: GetTelemetrySubscriptionsResponse,
      handle: (context, request) => context.respond(telemetry.getSubscription(context, request)),
    }),
    api({
      apiKey: ApiKey.PUSH_TELEMETRY,
      minVersion: 0,
      maxVersion: 0,
      request: PushTelemetryRequest,
      response: PushTelemetryResponse,
      keepsFrame: true,
      handle: (context, request) =>
        telemetry.push(context, request, (errorCode) => context.respond({ throttleTimeMs: 0, errorCode })),
    }),
  ];
}
