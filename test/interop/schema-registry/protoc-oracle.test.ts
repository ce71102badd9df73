/** Compares the descriptors that the registry serves with those of protoc. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import protobuf from 'protobufjs';
import descriptors from 'protobufjs/ext/descriptor.js';
import { EXAMPLES, parse } from '../../../src/schema/protobuf/testing/examples.ts';
import { compileProtos } from '../../harness/registry-clients/protoc.ts';

/** Splits a `FileDescriptorSet` without decoding the files, which would drop their custom options. */
function filesOf(set: Buffer): Buffer[] {
  const reader = protobuf.Reader.create(set);
  const files: Buffer[] = [];
  while (reader.pos < reader.len) {
    reader.tag();
    files.push(Buffer.from(reader.bytes()));
  }
  return files;
}

function decode(bytes: Buffer): Record<string, unknown> {
  const type = descriptors.FileDescriptorProto;
  return type.toObject(type.decode(bytes));
}

test("descriptors equal protoc's", { timeout: 900_000 }, async () => {
  const compiled = new Map(
    filesOf(await compileProtos(EXAMPLES)).map((bytes) => [decode(bytes)['name'], bytes]),
  );
  for (const [name, text] of Object.entries(EXAMPLES)) {
    const theirs = compiled.get(name) ?? assert.fail(`protoc did not compile ${name}`);
    const ours = Buffer.from(parse(text, EXAMPLES).formattedText('serialized') ?? '', 'base64');
    // The name is not part of a schema, and protoc omits the default syntax.
    assert.deepEqual({ syntax: 'proto2', ...decode(ours), name }, { syntax: 'proto2', ...decode(theirs) });
    // Only the text shows the custom options.
    assert.equal(
      parse(theirs.toString('base64'), EXAMPLES).normalizedText(),
      parse(text, EXAMPLES).normalizedText(),
    );
  }
});
