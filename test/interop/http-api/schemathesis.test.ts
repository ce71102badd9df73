/** Schemathesis generates requests from the OpenAPI description and checks the responses. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { Broker } from '../../../src/index.ts';
import { providePython } from '../../harness/registry-clients/install.ts';
import { rounds, SEED } from '../../harness/rounds.ts';
import { run } from '../../harness/run.ts';

const CHECKS = ['not_a_server_error', 'content_type_conformance', 'response_schema_conformance'];
/** Generated names reach little more than the 404s, so one run uses a topic and a subject that exist. */
const RUNS = {
  'generated names': { config: '', filters: [] },
  'existing resources': {
    config: '[parameters]\n"path.topic" = "orders"\n"query.subject" = "orders-value"\n',
    filters: ['--include-path-regex=^/(topics/|schemas)', '--exclude-method=DELETE'],
  },
};

const python = await providePython(['schemathesis==4.32.5']);

for (const [name, { config, filters }] of Object.entries(RUNS))
  test(`requests with ${name} get the described responses`, { timeout: 1_200_000 }, async (t) => {
    const cwd = mkdtempSync(join(tmpdir(), 'odradek-schemathesis-'));
    t.after(() => rmSync(cwd, { recursive: true }));
    writeFileSync(join(cwd, 'schemathesis.toml'), config);
    await using broker = await Broker.start({ console: true, schemaRegistry: true, topics: ['orders'] });
    const url = `${broker.consoleUrl}api/v1`;
    const registered = await fetch(`${url}/schemas`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ subject: 'orders-value', schema: '"int"' }),
    });
    assert.equal(registered.status, 200);
    const values = ['{"id":1}', Buffer.from([0, 0, 0, 0, 1, 2]), null];
    await broker.produce(
      'orders',
      values.map((value) => ({ key: 'k', value })),
    );

    const args = [
      'run',
      `${url}/openapi.json`,
      `--checks=${CHECKS.join(',')}`,
      `--seed=${SEED}`,
      `--max-examples=${rounds(60)}`,
      '--phases=coverage,fuzzing',
      '--suppress-health-check=all',
      '--request-timeout=60',
      // A tail never ends.
      '--exclude-operation-id=tailRecords',
      ...filters,
    ];
    const options = { cwd, timeoutMs: 1_100_000, expectCodes: 'any' } as const;
    const { code, stdout, stderr } = await run(join(dirname(python), 'schemathesis'), args, options);
    assert.equal(code, 0, stdout + stderr);
    t.diagnostic(/\d+ generated.*/.exec(stdout)?.[0] ?? assert.fail(stdout));
  });
