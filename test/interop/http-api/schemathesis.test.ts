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
/**
 * Drops URLs that Node rejects with a 431 and a reset before the gateway sees them. Also drops valid requests
 * that would spoil the rest of the run: thousands of partitions, or changes to the registry's topic.
 */
const HOOKS = `
from urllib.parse import urlencode
import schemathesis

@schemathesis.hook
def filter_case(context, case):
    count = case.body.get("partitionCount") if isinstance(case.body, dict) else None
    is_large = isinstance(count, (int, float)) and 50 < count <= 20_000
    is_store = (case.path_parameters or {}).get("topic") == "_schemas" and case.method != "GET"
    query = urlencode(case.query or {}, doseq=True, errors="replace")
    return not is_large and not is_store and len(query) < 100_000
`;
const SETTINGS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};

const python = await providePython(['schemathesis==4.32.5']);

for (const [name, { config, filters }] of Object.entries(RUNS))
  test(`requests with ${name} get the described responses`, async (t) => {
    const cwd = mkdtempSync(join(tmpdir(), 'odradek-schemathesis-'));
    t.after(() => rmSync(cwd, { recursive: true }));
    writeFileSync(join(cwd, 'schemathesis.toml'), config);
    writeFileSync(join(cwd, 'hooks.py'), HOOKS);
    await using broker = await Broker.start({
      settings: SETTINGS,
      console: true,
      schemaRegistry: true,
      topics: ['orders'],
    });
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
      `--max-examples=${rounds(30)}`,
      '--phases=fuzzing',
      '--no-shrink',
      '--suppress-health-check=all',
      '--request-timeout=60',
      // A tail never ends, and Schemathesis applies the schema of its body to each event.
      '--exclude-path=/topics/{topic}/records/tail',
      ...filters,
    ];
    const options = {
      cwd,
      env: { SCHEMATHESIS_HOOKS: 'hooks' },
      timeoutMs: 1_100_000,
      expectCodes: 'any',
    } as const;
    const { code, stdout, stderr } = await run(join(dirname(python), 'schemathesis'), args, options);
    assert.equal(code, 0, stdout + stderr);
    t.diagnostic(/\d+ generated.*/.exec(stdout)?.[0] ?? assert.fail(stdout));
  });
