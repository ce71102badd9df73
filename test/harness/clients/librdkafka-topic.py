"""Calls librdkafka's C API for the operations that kcat does not offer.

Usage: librdkafka-topic.py write|delete BOOTSTRAP BROKER_ID TOPIC

`write` creates the topic with three partitions, aborts one transaction and commits another. Admin requests go
to the given broker.
"""
import ctypes
import sys
from ctypes import byref, c_char_p, c_int, c_size_t, c_void_p

PARTITIONS = 3
TIMEOUT_MS = 60_000
PRODUCER = 0
COPY_PAYLOAD = 2

action, bootstrap, broker_id, topic = sys.argv[1], sys.argv[2].encode(), int(sys.argv[3]), sys.argv[4].encode()
library = ctypes.CDLL("librdkafka.so.1")
error_text = (ctypes.create_string_buffer(512), c_size_t(512))


def call(name, *args, returns=c_void_p):
    function = getattr(library, f"rd_kafka_{name}")
    function.restype = returns
    result = function(*args)
    return c_void_p(result) if returns is c_void_p else result


def check(operation, code):
    if code != 0:
        sys.exit(f"{operation}: {call('err2str', code, returns=c_char_p).decode()}")


def admin(api, entry):
    options, queue, count = call("AdminOptions_new", client, 0), call("queue_new", client), c_size_t()
    check("set_broker", call("AdminOptions_set_broker", options, broker_id, *error_text, returns=c_int))
    call(api, client, byref(entry), c_size_t(1), options, queue)
    event = call("queue_poll", queue, -1)
    check(api, call("event_error", event, returns=c_int))
    results = call(f"{api}_result_topics", event, byref(count), returns=ctypes.POINTER(c_void_p))
    check(api, call("topic_result_error", c_void_p(results[0]), returns=c_int))


def transactional(name, *args):
    error = call(name, client, *args)
    check(name, call("error_code", error, returns=c_int) if error else 0)


config = call("conf_new")
for key, value in [(b"bootstrap.servers", bootstrap), (b"transactional.id", topic)]:
    check("conf_set", call("conf_set", config, key, value, *error_text, returns=c_int))
client = call("new", PRODUCER, config, *error_text)

if action == "delete":
    admin("DeleteTopics", call("DeleteTopic_new", topic))
    sys.exit()

admin("CreateTopics", call("NewTopic_new", topic, PARTITIONS, 3, *error_text))
transactional("init_transactions", TIMEOUT_MS)
handle = call("topic_new", client, topic, None)
for outcome, end in [("aborted", "abort_transaction"), ("committed", "commit_transaction")]:
    transactional("begin_transaction")
    for partition in range(PARTITIONS):
        payload = f"{outcome} {partition}".encode()
        record = (payload, c_size_t(len(payload)), None, c_size_t(0), None)
        if call("produce", handle, partition, COPY_PAYLOAD, *record, returns=c_int) != 0:
            check("produce", call("last_error", returns=c_int))
    check("flush", call("flush", client, TIMEOUT_MS, returns=c_int))
    transactional(end, TIMEOUT_MS)
