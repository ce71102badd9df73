// Generates the routes in docs/reference/http-api.md from the gateway's OpenAPI description. `--check` only
// verifies that they are up to date.
import { z } from 'zod';
import { Int64 } from '../src/gateway/api/common.ts';
import { ROUTES } from '../src/gateway/api/routes.ts';
import { describePaths } from '../src/gateway/http/openapi.ts';
import { MAX_BODY_BYTES } from '../src/gateway/http/route.ts';
import { writeGeneratedSection } from './generated-section.ts';
import { typeScriptBlock, wrap } from './reference/markdown.ts';
import { type Schema, SchemaNotation } from './reference/schema-notation.ts';
import { anchorOf } from './tidy/docs.ts';

interface Body {
  readonly description: string;
  readonly content: Readonly<Record<string, { readonly schema: Schema; readonly 'x-item-schema'?: Schema }>>;
}

interface Parameter {
  readonly name: string;
  readonly in: 'path' | 'query';
  readonly required: boolean;
  readonly description?: string;
  readonly schema: Schema;
}

interface Operation {
  readonly tags: readonly [string];
  readonly summary: string;
  readonly description?: string;
  readonly parameters: readonly Parameter[];
  readonly requestBody?: Body;
  readonly responses: { readonly 200: Body };
}

/** More parameters than this in common with an earlier route are listed by name only. */
const MAX_REPEATED_PARAMETERS = 2;
const firstUsers = new Map<string, string>();

/** Returns the route that first used a piece of text, so that later routes can refer to it. */
function firstUser(text: string, route: string): string {
  if (!firstUsers.has(text)) firstUsers.set(text, route);
  return firstUsers.get(text) ?? route;
}

function proseOf(route: string, { summary, description = '', requestBody, responses }: Operation): string {
  const original = description === '' ? route : firstUser(description, route);
  const sentences = [summary, original === route ? description : `See \`${original}\``];
  if (requestBody !== undefined && !requestBody.description.includes(` ${MAX_BODY_BYTES} `))
    sentences.push(`The body has ${requestBody.description.toLowerCase()}`);
  const mediaTypes = Object.keys(responses[200].content);
  if (!mediaTypes.includes('application/json'))
    sentences.push(`Streams ${mediaTypes.map((mediaType) => `\`${mediaType}\``).join(' or ')}`);
  return sentences.flatMap((sentence) => (sentence === '' ? [] : sentence.replace(/\.?$/, '.'))).join(' ');
}

function parameterLines(route: string, parameters: readonly Parameter[], notation: SchemaNotation): string[] {
  const fields = parameters.map(({ name, in: location, required, description = '', schema }) => {
    const label = required ? name : `${name}?`;
    const line = notation.field(`${location}.${label}`, { ...schema, description });
    return { label, line, original: location === 'query' ? firstUser(line, route) : route };
  });
  return [...Map.groupBy(fields, ({ original }) => original)].flatMap(([original, group]) =>
    original === route || group.length <= MAX_REPEATED_PARAMETERS
      ? group.map(({ line }) => line)
      : `query.{${group.map(({ label }) => label).join(', ')}} // As in ${original}`,
  );
}

function describeRoute(route: string, operation: Operation, notation: SchemaNotation): string {
  const lines = parameterLines(route, operation.parameters, notation);
  for (const [label, body] of Object.entries({
    body: operation.requestBody,
    response: operation.responses[200],
  }))
    for (const { schema, 'x-item-schema': item = schema } of Object.values(body?.content ?? {}))
      if (item.format !== 'binary') lines.push(notation.field(label, item));
  return [`### \`${route}\``, wrap(proseOf(route, operation)), typeScriptBlock(lines.join('\n'))].join(
    '\n\n',
  );
}

function linkTo(heading: string): string {
  return `[${heading}](#${anchorOf(heading)})`;
}

function routeIndex(members: readonly { route: string; summary: string }[]): string {
  const rows = members.map(({ route, summary }) => `| ${linkTo(`\`${route}\``)} | ${summary} |`);
  return ['| Route | Purpose |', '| --- | --- |', ...rows].join('\n');
}

z.globalRegistry.add(Int64, { title: 'Int64' });
const json = JSON.stringify(describePaths(ROUTES, (schema) => schema));
const paths = JSON.parse(json) as Record<string, Record<string, Operation>>;
const notation = new SchemaNotation((title) => json.split(`"title":"${title}"`).length > 2);
const routes = Object.entries(paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, operation]) => {
    const route = `${method.toUpperCase()} ${path}`;
    return {
      route,
      summary: operation.summary,
      tag: operation.tags[0],
      text: describeRoute(route, operation, notation),
    };
  }),
);
const sections = Map.groupBy(routes, ({ tag }) => tag);
const definitions = [...notation.definitions].map(([name, type]) => `type ${name} = ${type}`).sort();
const paragraphs = [
  wrap([...sections.keys()].map(linkTo).join(' · ')),
  ...[...sections].flatMap(([tag, members]) => [
    `## ${tag}`,
    routeIndex(members),
    ...members.map(({ text }) => text),
  ]),
  '## Shared types',
  typeScriptBlock(definitions.join('\n\n')),
];
writeGeneratedSection('docs/reference/http-api.md', `${paragraphs.join('\n\n')}\n`);
