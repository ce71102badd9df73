"""Converts messages with Google's Protobuf library: each case's JSON to bytes, and its bytes to JSON."""
import base64
import json
import sys

from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

request = json.load(sys.stdin)
pool = descriptor_pool.DescriptorPool()
for file in descriptor_pb2.FileDescriptorSet.FromString(base64.b64decode(request["descriptors"])).file:
    pool.Add(file)
message_class = message_factory.GetMessageClass(pool.FindMessageTypeByName(request["message"]))


def convert(case):
    parsed = json_format.Parse(case["json"], message_class(), descriptor_pool=pool)
    read = message_class.FromString(bytes.fromhex(case["hex"]))
    return {
        "hex": parsed.SerializeToString().hex(),
        "read": json_format.MessageToDict(read, descriptor_pool=pool),
        "withDefaults": json_format.MessageToDict(
            read, descriptor_pool=pool, always_print_fields_with_no_presence=True
        ),
    }


json.dump([convert(case) for case in request["cases"]], sys.stdout)
