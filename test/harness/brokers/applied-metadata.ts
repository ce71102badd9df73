import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from '../../../src/protocol/messages/describe-configs.ts';
import type { TestClient } from '../../broker/helpers/test-client.ts';
import { callLatest, setConfig, withClient } from './metadata-fixtures.ts';
import { eventually } from '../wait.ts';

const CLIENT_METRICS = 16;
const CONFIG = 'interval.ms';
/**
 * Number of sentinel configs. When the first becomes visible, earlier changes may still be propagating within
 * the broker.
 */
const ROUNDS = 2;

let nextSentinel = 1_000;

/**
 * Resolves when the broker has applied every change that its controller has acknowledged. Kafka's controller
 * responds before the co-located broker sees a change. Changes are applied in order, so this sets a sentinel
 * config and waits for it to appear.
 */
export async function waitUntilApplied(port: number): Promise<void> {
  await withClient(port, async (client) => {
    for (let round = 0; round < ROUNDS; round++) await waitForSentinel(client, String(nextSentinel++));
  });
}

async function waitForSentinel(client: TestClient, value: string): Promise<void> {
  const resource = [CLIENT_METRICS, `applied-${value}`] as const;
  await setConfig(client, resource, CONFIG, value);
  const isApplied = async (): Promise<boolean> => {
    const { results } = await callLatest(client, DescribeConfigsRequest, DescribeConfigsResponse, {
      resources: [{ resourceType: resource[0], resourceName: resource[1], configurationKeys: [CONFIG] }],
      includeSynonyms: false,
      includeDocumentation: false,
    });
    return results[0]?.configs[0]?.value === value;
  };
  await eventually('the broker has applied the sentinel config', isApplied, {
    timeoutMs: 20_000,
    intervalMs: 5,
  });
  await setConfig(client, resource, CONFIG, null);
}
