/**
 * Runs the commands of registry-client-process.ts with @confluentinc/schemaregistry, which is installed in the
 * working directory. That package only serializes, so KafkaJS carries the records.
 */
const { readFileSync } = require('node:fs');
const { Agent } = require('node:https');
const { createRequire } = require('node:module');
const path = require('node:path');
const { createInterface } = require('node:readline');
const { Kafka, logLevel } = require('kafkajs');

const installed = createRequire(path.resolve('package.json'));
const sr = installed('@confluentinc/schemaregistry');
const protobuf = installed('@bufbuild/protobuf');
const { FileDescriptorSetSchema } = installed('@bufbuild/protobuf/wkt');

const SERIALIZERS = { AVRO: sr.AvroSerializer, PROTOBUF: sr.ProtobufSerializer, JSON: sr.JsonSerializer };
const DESERIALIZERS = { AVRO: sr.AvroDeserializer, PROTOBUF: sr.ProtobufDeserializer, JSON: sr.JsonDeserializer };

function connect({ url, credentials, caFile }) {
  const config = { baseURLs: [url] };
  if (credentials !== undefined) {
    const userInfo = `${credentials.username}:${credentials.password}`;
    config.basicAuthCredentials = { credentialsSource: 'USER_INFO', userInfo };
  }
  if (caFile !== undefined) config.createAxiosDefaults = { httpsAgent: new Agent({ ca: readFileSync(caFile) }) };
  return new sr.SchemaRegistryClient(config);
}

function kafka({ bootstrap }) {
  return new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.NOTHING });
}

function messageType({ descriptors, message }) {
  const files = protobuf.fromBinary(FileDescriptorSetSchema, Buffer.from(descriptors, 'base64'));
  return protobuf.createFileRegistry(files).getMessage(message);
}

/** For Avro and JSON Schema, this client infers the schema that it registers or looks up from the value. */
async function produce(client, command) {
  const { format, selection, topic } = command;
  const config = { autoRegisterSchemas: selection === 'register', useLatestVersion: selection === 'latest' };
  const serializer = new SERIALIZERS[format](client, sr.SerdeType.VALUE, config);
  let { value } = command;
  if (format === 'PROTOBUF') {
    const type = messageType(command);
    serializer.registry.add(type);
    value = protobuf.fromJson(type, value);
  }
  const messages = [{ value: await serializer.serialize(topic, value) }];
  const producer = kafka(command).producer();
  await producer.connect();
  try {
await producer.send({ topic, messages });
} finally {
await producer.disconnect();
}
}

async function consume(client, command) {
  const { format, topics, count } = command;
  const consumer = kafka(command).consumer({ groupId: `javascript-${topics[0]}`, maxWaitTimeInMs: 10 });
  await consumer.connect();
  await consumer.subscribe({ topics, fromBeginning: true });
  const records = [];
  await new Promise((done, fail) => {
    const eachMessage = async (record) => records.push(record) === count && done();
    consumer.run({ autoCommit: false, eachMessage }).catch(fail);
  });
await consumer.disconnect();
  const deserializer = new DESERIALIZERS[format](client, sr.SerdeType.VALUE, {});
  const values = [];
  for (const { topic, message } of records) {
    const value = await deserializer.deserialize(topic, message.value);
    values.push(format === 'PROTOBUF' ? protobuf.toJson(messageType(command), value) : value);
  }
  return values;
}

function idAndVersion({ id, version }) {
  return { id, version };
}

const OPERATIONS = {
  register: (client, c) => client.register(c.subject, c.schema, false),
  lookup: async (client, c) => idAndVersion(await client.getIdFullResponse(c.subject, c.schema, false)),
  latest: async (client, c) => idAndVersion(await client.getLatestSchemaMetadata(c.subject)),
  subjects: (client) => client.getAllSubjects(),
  versions: (client, c) => client.getAllVersions(c.subject),
  isCompatible: (client, c) => client.testSubjectCompatibility(c.subject, c.schema),
  setCompatibility: (client, c) => client.updateCompatibility(c.subject, c.setting),
  compatibility: (client, c) => client.getCompatibility(c.subject),
  deleteVersion: (client, c) => client.deleteSubjectVersion(c.subject, c.version, false),
  deleteSubject: (client, c) => client.deleteSubject(c.subject, c.permanent),
  produce,
  consume,
};

async function respond(line) {
  const command = JSON.parse(line);
  try {
    return { result: await OPERATIONS[command.operation](connect(command), command) };
  } catch (error) {
    return { error: error.stack, errorCode: error.errorCode };
  }
}

createInterface({ input: process.stdin }).on('line', (line) => {
  void respond(line).then((response) => console.log(JSON.stringify(response)));
});
