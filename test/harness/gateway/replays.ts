/** Calls the replay routes of a fixture's gateway, and reads what they wrote. */
import assert from 'node:assert/strict';
import {
  ReplayPreview,
  ReplayReport,
  type ReplayRequestInput,
} from '../../../src/gateway/api/replay/model.ts';
import { type RecordsFixture, valuesOf } from './records.ts';

export const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i));

export function problemsOf({ problems }: Pick<ReplayReport, 'problems'>): string[] {
  return problems.map(({ kind, startOffset, endOffset }) => `${kind} ${startOffset}-${endOffset}`);
}

export function replayCalls(fixture: RecordsFixture) {
  function post(path: string, body: unknown): Promise<Response> {
    const headers = { 'content-type': 'application/json' };
    return fetch(`${fixture.gateway.url}api/v1/${path}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    });
  }

  async function lastLine(path: string, request: ReplayRequestInput): Promise<unknown> {
    const response = await post(path, request);
    const text = await response.text();
    assert.equal(response.status, 200, text);
    return JSON.parse(text.trimEnd().split('\n').at(-1) ?? '');
  }

  const preview = async (request: ReplayRequestInput): Promise<ReplayPreview> =>
    ReplayPreview.parse(await lastLine('replays/preview', request));
  const run = async (request: ReplayRequestInput): Promise<ReplayReport> =>
    ReplayReport.parse(await lastLine('replays', request));

  function resume(
    request: ReplayRequestInput,
    { cursor }: Pick<ReplayReport, 'cursor'>,
  ): Promise<ReplayReport> {
    return run({ ...request, cursor: cursor ?? assert.fail('no cursor') });
  }

  async function createWith(topic: string, values: readonly string[]): Promise<void> {
    await fixture.createTopic(topic, 1);
    await fixture.write(
      topic,
      values.map((value) => ({ value })),
    );
  }

  async function valuesIn(topic: string): Promise<(string | undefined)[]> {
    return valuesOf(await fixture.readAll(topic, 'limit=1000'));
  }

  async function exportOf(topic: string, query = ''): Promise<Buffer> {
    return Buffer.from(await (await fetch(fixture.url(topic, `/export?${query}`))).arrayBuffer());
  }

  /** The partitions, timestamps and bytes of a topic. */
  async function contentOf(topic: string): Promise<string> {
    return (await exportOf(topic)).toString().replaceAll(/"topic":"[^"]+",|"offset":"?\d+"?,/g, '');
  }

  return { post, preview, run, resume, createWith, valuesIn, exportOf, contentOf };
}
