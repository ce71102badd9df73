"""Runs the commands of registry-client-process.ts with confluent-kafka for Python."""
import base64
import json
import sys

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

TIMEOUT_SECONDS = 30


def connect(command):
    config = {'url': command['url']}
    if 'credentials' in command:
        config['basic.auth.user.info'] = '{username}:{password}'.format(**command['credentials'])
    if 'caFile' in command:
        config['ssl.ca.location'] = command['caFile']
    return SchemaRegistryClient(config)


def schema_of(command):
    schema = command['schema']
    references = [SchemaReference(r['name'], r['subject'], r['version']) for r in schema['references']]
    return Schema(schema['schema'], schema['schemaType'], references)


def message_class(command):
    pool = descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString(base64.b64decode(command['descriptors'])).file:
        pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(command['message']))


def produce(client, command):
    config = {
        'auto.register.schemas': command['selection'] == 'register',
        'use.latest.version': command['selection'] == 'latest',
    }
    value = command['value']
    if command['format'] == 'PROTOBUF':
        value = json_format.ParseDict(value, message_class(command)())
        serializer = ProtobufSerializer(type(value), client, config)
    elif command['format'] == 'AVRO':
        serializer = AvroSerializer(client, schema_of(command), conf=config)
    else:
        serializer = JSONSerializer(schema_of(command), client, conf=config)
    payload = serializer(value, SerializationContext(command['topic'], MessageField.VALUE))
    producer = Producer({'bootstrap.servers': command['bootstrap']})
    errors = []
    producer.produce(command['topic'], payload, on_delivery=lambda error, _: errors.append(error))
    producer.flush(TIMEOUT_SECONDS)
    assert errors == [None], errors


def consume(client, command):
    if command['format'] == 'PROTOBUF':
        parse = ProtobufDeserializer(message_class(command), None, client)
        deserialize = lambda payload, context: json_format.MessageToDict(parse(payload, context))
    elif command['format'] == 'AVRO':
        deserialize = AvroDeserializer(client)
    else:
        deserialize = JSONDeserializer(None, schema_registry_client=client)
    config = {'bootstrap.servers': command['bootstrap'], 'group.id': 'python', 'enable.auto.commit': False}
    consumer = Consumer({**config, 'fetch.wait.max.ms': 10})
    try:
        consumer.assign([TopicPartition(topic, 0, 0) for topic in command['topics']])
        records = consumer.consume(command['count'], TIMEOUT_SECONDS)
        return [deserialize(r.value(), SerializationContext(r.topic(), MessageField.VALUE)) for r in records]
    finally:
        consumer.close()


def id_and_version(registered):
    return {'id': registered.schema_id, 'version': registered.version}


OPERATIONS = {
    'register': lambda client, c: client.register_schema(c['subject'], schema_of(c)),
    'lookup': lambda client, c: id_and_version(client.lookup_schema(c['subject'], schema_of(c))),
    'latest': lambda client, c: id_and_version(client.get_latest_version(c['subject'])),
    'subjects': lambda client, c: client.get_subjects(),
    'versions': lambda client, c: client.get_versions(c['subject']),
    'isCompatible': lambda client, c: client.test_compatibility(c['subject'], schema_of(c)),
    'setCompatibility': lambda client, c: client.set_compatibility(c['subject'], c['setting']),
    'compatibility': lambda client, c: client.get_compatibility(c['subject']),
    'setMode': lambda client, c: client.update_mode(c['subject'], c['setting']),
    'mode': lambda client, c: client.get_mode(c['subject']),
    'deleteVersion': lambda client, c: client.delete_version(c['subject'], c['version']),
    'deleteSubject': lambda client, c: client.delete_subject(c['subject'], c['permanent']),
    'produce': produce,
    'consume': consume,
}

for line in sys.stdin:
    request = json.loads(line)
    try:
        response = {'result': OPERATIONS[request['operation']](connect(request), request)}
    except Exception as error:
        response = {'error': repr(error), 'errorCode': getattr(error, 'error_code', None)}
    print(json.dumps(response), flush=True)
