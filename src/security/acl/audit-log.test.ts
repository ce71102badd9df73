import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLogger } from '../../base/logger.ts';
import { AclOperation, type Requester, ResourceType } from '../authorizer.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { AuditLog } from './audit-log.ts';

const MINUTE_MS = 60_000;

function setUp() {
  const lines: Record<string, unknown>[] = [];
  let nowMs = 0;
  const logger = createLogger({
    sink: (line) => lines.push(JSON.parse(line) as Record<string, unknown>),
    wallMs: () => 0,
    format: 'json',
  });
  const audit = new AuditLog({ logger, monotonicMs: () => nowMs });
  const advance = (durationMs: number): void => {
    nowMs += durationMs;
  };
  return { lines, audit, advance };
}

const ANNA: Requester = {
  clientId: 'app',
  apiKey: ApiKey.PRODUCE,
  connection: { principal: 'User:anna', peerHost: '10.0.0.1', listener: 'PLAINTEXT' },
};

function denial(resourceName: string) {
  return { operation: AclOperation.WRITE, resourceType: ResourceType.TOPIC, resourceName, isAllowed: false };
}

test('logs a denial as one line with the principal, host, operation, resource and result', () => {
  const { lines, audit } = setUp();
  audit.write(ANNA, denial('orders'));
  assert.deepEqual(lines, [
    {
      time: '1970-01-01T00:00:00.000Z',
      level: 'info',
      message: 'Authorization decision',
      component: 'authorizer',
      result: 'denied',
      principal: 'User:anna',
      host: '10.0.0.1',
      operation: 'WRITE',
      resourceType: 'TOPIC',
      resource: 'orders',
      request: 'Produce',
      event: 'acl.decision',
    },
  ]);
});

test('logs identical entries once a minute and reports how many were suppressed', () => {
  const { lines, audit, advance } = setUp();
  for (let i = 0; i < 5; i++) audit.write(ANNA, denial('orders'));
  audit.write(ANNA, denial('news'));
  assert.equal(lines.length, 2);
  advance(MINUTE_MS);
  audit.write(ANNA, denial('orders'));
  assert.deepEqual(
    lines.slice(2).map(({ resource, heldBack }) => [resource, heldBack]),
    [
      ['orders', 4],
      ['orders', undefined],
    ],
  );
});

test('truncates long resource names before logging and deduplicating them', () => {
  const { lines, audit } = setUp();
  for (const suffix of ['a', 'b']) audit.write(ANNA, denial('x'.repeat(30_000) + suffix));
  assert.deepEqual(
    lines.map(({ resource }) => resource),
    [`${'x'.repeat(300)}…(+29701)`],
  );
});

test('one client cannot flood the log with distinct resource names', () => {
  const { lines, audit, advance } = setUp();
  for (let i = 0; i < 2_000; i++) audit.write(ANNA, denial(`topic-${i}`));
  assert.equal(lines.length, 500);
  advance(MINUTE_MS);
  audit.write(ANNA, denial('orders'));
  assert.deepEqual(
    lines.slice(500).map(({ principal, heldBack }) => [principal, heldBack]),
    [
      ['User:anna', 1_500],
      ['User:anna', undefined],
    ],
  );
});

test("a flood of denials for one operation does not hide a client's other operations", () => {
  const { lines, audit } = setUp();
  for (let i = 0; i < 2_000; i++) audit.write(ANNA, denial(`topic-${i}`));
  const { ALTER } = AclOperation;
  const cluster = { operation: ALTER, resourceType: ResourceType.CLUSTER, resourceName: 'kafka-cluster' };
  audit.write({ ...ANNA, apiKey: ApiKey.CREATE_ACLS }, { ...cluster, isAllowed: true });
  const last = lines.at(-1);
  assert.deepEqual([last?.['result'], last?.['request']], ['allowed', 'CreateAcls']);
});
