/** Generates the OpenAPI 3.1 description from the route definitions. */
import { z } from 'zod';
import { VERSION } from '../../base/version.ts';
import { ErrorBody } from '../api/common.ts';
import { Credentials, SessionInfo } from '../api/session-model.ts';
import { inputProperties } from './request-input.ts';
import { MAX_BODY_BYTES, type Route } from './route.ts';

type Operation = Route | Omit<Extract<Route, { response: unknown }>, 'handle'>;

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
  const paths: Record<string, Record<string, object>> = {};
  for (const route of [...SESSION_OPERATIONS, ...routes])
    (paths[route.path] ??= {})[route.method.toLowerCase()] = describeOperation(route);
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
      responses: { Error: { description: 'An error', content: jsonContent(ErrorBody, 'output') } },
    },
  };
}

function describeOperation(route: Operation): object {
  const { id, tag, summary, description, params, query, body, maxBodyBytes = MAX_BODY_BYTES } = route;
  return {
    operationId: id,
    tags: [tag],
    summary,
    description,
    parameters: [...describeParameters(params, 'path'), ...describeParameters(query, 'query')],
    requestBody: body && {
      required: true,
      description: `At most ${maxBodyBytes} bytes`,
      content: jsonContent(body, 'input'),
    },
    responses: { 200: describeResponse(route), default: { $ref: '#/components/responses/Error' } },
  };
}

function describeResponse(route: Operation): object {
  if ('response' in route) return { description: 'Success', content: jsonContent(route.response, 'output') };
  const { produces, item, maxConcurrent } = route;
  return {
    description:
      `A stream${item === undefined ? '' : '; the schema describes one item'}. At most ` +
      `${maxConcurrent.total} can be open, and ${maxConcurrent.perUser} per user.`,
    content: { [produces]: item === undefined ? {} : { schema: jsonSchema(item, 'output') } },
  };
}

function describeParameters(schema: z.ZodType | undefined, location: 'path' | 'query'): object[] {
  const { properties, required } = inputProperties(schema);
  return Object.entries(properties).map(([name, { description, ...property }]) => ({
    name,
    in: location,
    required: required.includes(name),
    description,
    schema: property,
  }));
}

function jsonContent(schema: z.ZodType, io: 'input' | 'output'): object {
  return { 'application/json': { schema: jsonSchema(schema, io) } };
}

function jsonSchema(schema: z.ZodType, io: 'input' | 'output'): object {
  return { ...z.toJSONSchema(schema, { io, unrepresentable: 'any' }), $schema: undefined };
}
