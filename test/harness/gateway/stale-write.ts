/** Makes a broker accept a registry's write after a conflicting one. */
import type { TestContext } from 'node:test';
import type { Admin } from '../../../src/client/admin/admin.ts';
import {
  DescribeProducersRequest,
  DescribeProducersResponse,
} from '../../../src/protocol/messages/describe-producers.ts';
import { defineCall } from '../../../src/client/apis.ts';
import { SchemasPartition } from '../../../src/gateway/registry/store/schemas-partition.ts';
import { eventually } from '../wait.ts';

const DESCRIBE_PRODUCERS = defineCall(DescribeProducersRequest, DescribeProducersResponse);

export const QUICK_PRODUCER_EXPIRY = {
  'producer.id.expiration.ms': '1',
  'producer.id.expiration.check.interval.ms': '10',
};

/** Suspends the next write of any registry in this process until `rival` ends and the producer expires. */
export function overtakeNextWrite(
  t: TestContext,
  admin: Admin,
  rival: () => Promise<void>,
  onAppended?: () => void,
): void {
  const hasExpired = async (): Promise<boolean> => {
    const request = { topics: [{ name: '_schemas', partitionIndexes: [0] }] };
    const { topics } = await admin.request(DESCRIBE_PRODUCERS, () => request);
    return topics[0]?.partitions[0]?.activeProducers.length === 0;
  };
  async function appendLate(
    this: SchemasPartition,
    ...args: Parameters<SchemasPartition['append']>
  ): Promise<void> {
    await rival();
    await eventually('the producer expires', hasExpired, { timeoutMs: 10_000 });
    await this.append(...args);
    onAppended?.();
  }
  t.mock.method(SchemasPartition.prototype, 'append', appendLate, { times: 1 });
}
