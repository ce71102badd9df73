/** Generates the OpenAPI 3.1 description from the route definitions. */
import { z } from 'zod';
import { VERSION } from '../../base/version.ts';
import { ErrorBody } from '../api/common.ts';
import { MODEL_MODULES } from '../api/models.ts';
import { Credentials, SessionInfo } from '../api/session-model.ts';
import { type JsonSchema, SchemaComponents } from './openapi-components.ts';
import { inputProperties } from './request-input.ts';
import { MAX_BODY_BYTES, type Route } from './route.ts';

type Operation = Route | Omit<Extract<Route, { response: unknown }>, 'handle'>;
type Rewrite = (schema: JsonSchema) => JsonSchema;

const SESSION = { path: '/session', tag: 'Session', response: SessionInfo };
const SESSION_OPERATIONS: readonly Operation[] = [
  { ...SESSION, id: 'getSession', method: 'GET', summary: 'Describe the gateway and the current user' },
  {
    ...SESSION,
    id: 'signIn',
    method: 'POST',
    summary: 'Sign in and set a session cookie',
    body: Credentials,
  },
  { ...SESSION, id: 'signOut', method: 'DELETE', summary: 'End the session' },
];

/** @param serverUrl the URL or absolute path that the routes are relative to */
export function openApiDocument(routes: readonly Route[], serverUrl: string): object {
  const components = new SchemaComponents();
  const rewrite: Rewrite = (schema) => components.extract(schema);
  const paths = describePaths(routes, rewrite);
  return {
    openapi: '3.1.0',
    info: {
      title: 'Odradek HTTP API',
      version: VERSION,
      description:
        "Requests run with the caller's Kafka credentials and ACLs. 64-bit integers are decimal strings.",
    },
    servers: [{ url: serverUrl }],
    security: [{}, { password: [] }, { token: [] }],
    paths,
    components: {
      securitySchemes: {
        password: { type: 'http', scheme: 'basic', description: 'SCRAM or PLAIN credentials' },
        token: { type: 'http', scheme: 'bearer', description: 'An OAUTHBEARER token' },
      },
      responses: {
        Error: { description: 'An error', content: jsonContent(rewrite(outputSchema(ErrorBody))) },
      },
      schemas: components.schemas,
    },
  };
}

/** @param rewrite receives each schema, in which the named types are inline and have a title */
export function describePaths(routes: readonly Route[], rewrite: Rewrite): object {
  for (const [title, schema] of MODEL_MODULES.flatMap((module) => Object.entries(module)))
    if (schema instanceof z.ZodType && schema.type !== 'string')
      z.globalRegistry.add(schema, { ...schema.meta(), title });
  const paths: Record<string, Record<string, object>> = {};
  // Responses come first, so that they get the plain names.
  const operations = [...SESSION_OPERATIONS, ...routes].map((route) => ({
    route,
    responses: { 200: describeResponse(route, rewrite), default: { $ref: '#/components/responses/Error' } },
  }));
  for (const { route, responses } of operations)
    (paths[route.path] ??= {})[route.method.toLowerCase()] = {
      ...describeRequest(route, rewrite),
      responses,
    };
  return paths;
}

function describeRequest(route: Operation, rewrite: Rewrite): object {
  const { id, tag, summary, description, params, query, body, maxBodyBytes = MAX_BODY_BYTES } = route;
  return {
    operationId: id,
    tags: [tag],
    summary,
    description,
    parameters: [
      ...describeParameters(params, 'path', rewrite),
      ...describeParameters(query, 'query', rewrite),
    ],
    requestBody: body && {
      required: true,
      description: `At most ${maxBodyBytes} bytes`,
      content: jsonContent(rewrite(jsonSchema(body, { io: 'input' }))),
    },
  };
}

function describeResponse(route: Operation, rewrite: Rewrite): object {
  if ('response' in route)
    return { description: 'Success', content: jsonContent(rewrite(outputSchema(route.response))) };
  const { produces, alsoProduces = [], item, maxConcurrent } = route;
  const schema = { type: 'string', format: 'binary' };
  return {
    description:
      `A stream${item === undefined ? '' : '; `x-item-schema` describes one item'}. At most ` +
      `${maxConcurrent.total} can be open, and ${maxConcurrent.perUser} per user.`,
    content: {
      [produces]: { schema, 'x-item-schema': item && rewrite(outputSchema(item)) },
      ...Object.fromEntries(alsoProduces.map((mediaType) => [mediaType, { schema }])),
    },
  };
}

function describeParameters(
  schema: z.ZodType | undefined,
  location: 'path' | 'query',
  rewrite: Rewrite,
): object[] {
  const { properties, required } = inputProperties(schema);
  return Object.entries(properties).map(([name, { description, ...property }]) => ({
    name,
    in: location,
    required: required.includes(name),
    description,
    schema: rewrite(property),
  }));
}

function jsonContent(schema: JsonSchema): object {
  return { 'application/json': { schema } };
}

/** Responses may gain fields, which a generated client must tolerate. */
function outputSchema(schema: z.ZodType): JsonSchema {
  return jsonSchema(schema, {
    io: 'output',
    override: ({ jsonSchema: json }) => {
      if (json.additionalProperties === false) delete json.additionalProperties;
    },
  });
}

function jsonSchema(schema: z.ZodType, options: z.core.ToJSONSchemaParams): JsonSchema {
  const { $schema: _, ...json } = z.toJSONSchema(schema, { ...options, unrepresentable: 'any' });
  return json;
}
