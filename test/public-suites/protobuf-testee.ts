/**
 * The program that Protobuf's conformance runner tests. Requests and responses are length-prefixed messages
 * on standard input and output. `PROTO_INCLUDE` names the folder with the runner's `.proto` files.
 */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { attempt, type ParsedSchema, SchemaError } from '../../src/schema/format.ts';
import { parseSchema } from '../../src/schema/parse-schema.ts';

interface Request {
  readonly protobufPayload?: string;
  readonly jsonPayload?: string;
  readonly requestedOutputFormat: string;
  readonly messageType: string;
  readonly testCategory: string;
}

/** Converts one message type, without the message indexes that precede it in a record. */
interface Codec {
  decode(body: Buffer, logicalTypes: boolean): string;
  encode(json: string): Buffer;
}

const include = process.env['PROTO_INCLUDE'] ?? '';
const schemas = globSync('**/*.proto', { cwd: include }).flatMap((path) => {
  const text = readFileSync(join(include, path), 'utf8');
  return /^edition = "UNSTABLE"/m.test(text)
    ? []
    : parseSchema('PROTOBUF', { text, dependencies: new Map() });
});
const codecs = new Map<string, Codec>();
for (const schema of schemas)
  for (const name of schema.messages?.names() ?? []) codecs.set(name, codecOf(schema, name));

function codecOf(schema: ParsedSchema, messageName: string): Codec {
  const encode = (json: string): Buffer => schema.encode(json, { messageName });
  const bodyOf = (payload: Buffer): Buffer => schema.messages?.bodyOf(payload) ?? payload;
  let indexes: Buffer | undefined;
  return {
    decode(body, logicalTypes) {
      if (indexes === undefined) {
        const sample = encode(schema.sample(messageName));
        indexes = sample.subarray(0, sample.length - bodyOf(sample).length);
      }
      return schema.decode(Buffer.concat([indexes, body]), { logicalTypes, messageName });
    },
    encode: (json) => bodyOf(encode(json)),
  };
}

/** Binary output goes through the logical view, as in an export followed by an import. */
function respond({
  protobufPayload,
  jsonPayload,
  requestedOutputFormat: output,
  ...request
}: Request): object {
  if (request.messageType === 'conformance.FailureSet') return { protobufPayload: '' };
  const codec = codecs.get(request.messageType);
  const isSupported =
    (protobufPayload ?? jsonPayload) !== undefined &&
    ['JSON', 'PROTOBUF'].includes(output) &&
    request.testCategory !== 'JSON_IGNORE_UNKNOWN_PARSING_TEST';
  if (codec === undefined || !isSupported) return { skipped: 'unsupported format, edition or option' };
  const body = attempt(() =>
    jsonPayload === undefined ? Buffer.from(protobufPayload ?? '', 'base64') : codec.encode(jsonPayload),
  );
  if (body instanceof SchemaError) return { parseError: body.message };
  const json = attempt(() => codec.decode(body, output === 'PROTOBUF'));
  if (json instanceof SchemaError)
    return { [/is out of range/.test(json.message) ? 'serializeError' : 'parseError']: json.message };
  if (output === 'JSON') return { jsonPayload: json };
  const bytes = attempt(() => codec.encode(json));
  return bytes instanceof SchemaError
    ? { serializeError: bytes.message }
    : { protobufPayload: bytes.toString('base64') };
}

const requests = codecs.get('conformance.ConformanceRequest') as Codec;
const responses = codecs.get('conformance.ConformanceResponse') as Codec;
let pending = Buffer.alloc(0);
for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
  pending = Buffer.concat([pending, chunk]);
  // The runner waits for each response before it sends the next request.
  if (pending.length < 4 || pending.length < 4 + pending.readUInt32LE()) continue;
  const request = JSON.parse(requests.decode(pending.subarray(4), true)) as Request;
  const response = responses.encode(JSON.stringify(respond(request)));
  const length = Buffer.alloc(4);
  length.writeUInt32LE(response.length);
  process.stdout.write(Buffer.concat([length, response]));
  pending = Buffer.alloc(0);
}
