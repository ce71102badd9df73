import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { MODEL_MODULES } from '../../src/gateway/api/models.ts';
import { ROUTES } from '../../src/gateway/api/routes.ts';
import { openApiDocument } from '../../src/gateway/http/openapi.ts';
import { listFiles } from '../../tools/tidy/source.ts';

interface Operation {
  operationId: string;
  parameters: { name: string; in: string; required: boolean; schema: object }[];
  requestBody?: { content: Record<string, { schema: object }> };
  responses: { 200: { content: Record<string, { schema?: object }> } };
}

const text = JSON.stringify(openApiDocument(ROUTES, '/api/v1'));
const operations = Object.entries<Record<string, Operation>>(JSON.parse(text).paths).flatMap(
  ([path, methods]) => Object.values(methods).map((operation) => ({ path, ...operation })),
);

test('every route is described under a unique operation ID', () => {
  const ids = operations.map(({ operationId }) => operationId);
  assert.deepEqual(ids.toSorted(), [...ROUTES.map(({ id }) => id), 'getSession', 'signIn', 'signOut'].sort());
  assert.equal(new Set(ids).size, ids.length);
});

test('the parameters in each path are declared and required', () => {
  for (const { path, parameters } of operations) {
    const declared = parameters.filter((parameter) => parameter.in === 'path' && parameter.required);
    assert.deepEqual(
      declared.map(({ name }) => `{${name}}`).sort(),
      [...(path.match(/\{\w+\}/g) ?? [])].sort(),
      path,
    );
  }
});

test('both export routes describe their CSV responses', () => {
  const mediaTypes = operations
    .filter(({ path }) => path === '/topics/{topic}/records/export')
    .map(({ responses }) => Object.keys(responses[200].content).join());
  assert.deepEqual(mediaTypes, ['application/x-ndjson,text/csv', 'application/x-ndjson,text/csv']);
});

test('every schema is valid JSON Schema, and every reference resolves', () => {
  const ajv = new Ajv2020();
  for (const { operationId, parameters, requestBody, responses } of operations) {
    const parts = [
      ...parameters,
      ...Object.values(requestBody?.content ?? {}),
      ...Object.values(responses[200].content),
    ];
    for (const { schema = {} } of parts) assert.equal(ajv.validateSchema(schema), true, operationId);
  }
  const { components } = JSON.parse(text);
  for (const [name, schema] of Object.entries<object>(components.schemas))
    assert.equal(ajv.validateSchema(schema), true, name);
  for (const [reference, kind = '', name = ''] of text.matchAll(
    /"\$ref":"(?:#\/components\/(\w+)\/(\w+)")?/g,
  ))
    assert.ok(components[kind]?.[name], reference);
});

test('every model is listed, and no two types share a name', async () => {
  for (const path of listFiles('src/gateway/api/**/*model.ts'))
    assert.ok(MODEL_MODULES.includes(await import(`../../${path}`)), `Add ${path} to MODEL_MODULES`);
  const types = MODEL_MODULES.flatMap((module) => Object.entries(module));
  const byName = new Map(types);
  const { schemas } = JSON.parse(text).components;
  assert.deepEqual(
    types.filter(([name, type]) => name in schemas && byName.get(name) !== type).map(([name]) => name),
    [],
  );
});

test('every JSON request and response is a named component', () => {
  const inline = operations.filter(({ requestBody, responses }) =>
    [requestBody, responses[200]].some((body) => {
      const schema = body?.content['application/json']?.schema;
      return schema !== undefined && !('$ref' in schema);
    }),
  );
  assert.deepEqual(
    inline.map(({ operationId }) => operationId),
    [],
  );
});
