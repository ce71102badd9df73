/** Inventories the HTTP API from its OpenAPI description. */

export interface RouteSurface {
  /** Parameters and fields with their types, such as `response.topics[].name: string`. */
  readonly fields: readonly string[];
  /** The parameters and top-level body fields that a request must have. */
  readonly required: string;
}

interface Schema {
  readonly type?: string | readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
  readonly 'x-any-of'?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly enum?: readonly unknown[];
}

interface Payload {
  readonly content: Readonly<Record<string, { readonly schema?: Schema; readonly 'x-item-schema'?: Schema }>>;
}

interface Operation {
  readonly parameters: readonly { name: string; in: string; required: boolean; schema: Schema }[];
  readonly requestBody?: Payload;
  readonly responses: { readonly 200: Payload };
}

/** Returns the routes by method and path. */
export async function readRoutes(consoleUrl: string): Promise<Record<string, RouteSurface>> {
  const response = await fetch(`${consoleUrl}/api/v1/openapi.json`);
  const text = await response.text();
  const document = JSON.parse(text);
  const resolve = (pointer: string): unknown =>
    pointer
      .split('/')
      .slice(1)
      .reduce((node, name) => node[name], document);
  const inline = (json: string): unknown =>
    JSON.parse(json, (_key, value) =>
      value?.$ref === undefined ? value : inline(JSON.stringify(resolve(value.$ref))),
    );
  const { paths } = inline(text) as { paths: Record<string, Record<string, Operation>> };
  const routes: Record<string, RouteSurface> = {};
  for (const [path, operations] of Object.entries(paths))
    for (const [method, operation] of Object.entries(operations))
      routes[`${method.toUpperCase()} ${path}`] = surfaceOf(operation);
  return routes;
}

function surfaceOf({ parameters, requestBody, responses }: Operation): RouteSurface {
  const body = schemaOf(requestBody);
  const fields = [
    ...parameters.flatMap((parameter) => fieldsOf(`${parameter.in}.${parameter.name}`, parameter.schema)),
    ...fieldsOf('body', body),
    ...Object.keys(responses[200].content),
    ...fieldsOf('response', schemaOf(responses[200])),
  ];
  const required = parameters.filter((parameter) => parameter.required).map(({ name }) => name);
  return { fields: [...new Set(fields)], required: [...required, ...(body?.required ?? [])].sort().join() };
}

function schemaOf(payload: Payload | undefined): Schema | undefined {
  const [media] = Object.values(payload?.content ?? {});
  return media?.['x-item-schema'] ?? media?.schema;
}

function fieldsOf(path: string, schema: Schema | boolean | undefined): string[] {
  if (typeof schema !== 'object') return [];
  return [
    ...[schema.enum ?? schema.type ?? []].flat().map((type) => `${path}: ${String(type)}`),
    ...(schema.anyOf ?? schema['x-any-of'] ?? schema.oneOf ?? []).flatMap((variant) =>
      fieldsOf(path, variant),
    ),
    ...fieldsOf(`${path}[]`, schema.items),
    ...fieldsOf(`${path}.*`, schema.additionalProperties),
    ...Object.entries(schema.properties ?? {}).flatMap(([name, field]) => fieldsOf(`${path}.${name}`, field)),
  ];
}
