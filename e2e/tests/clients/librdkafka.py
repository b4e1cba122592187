"""Drives confluent-kafka, which is librdkafka, in groups of the new consumer protocol (KIP-848).

driver.rs describes the arguments and the output.
"""

import json
import re
import signal
import sys
import threading
import zlib

from confluent_kafka import Consumer, Producer, TopicPartition

ACK_TIMEOUT_S = 60
IDLE_TIMEOUT_S = 60
FETCH_MAX_WAIT_MS = 1000
REPORT_INTERVAL_MS = 250


def send_all(producer, topic, records):
    failed = []
    for key, value in records:
        producer.produce(topic, key=key, value=value, on_delivery=lambda error, _: error and failed.append(error))
        producer.poll(0)
    if producer.flush(ACK_TIMEOUT_S) or failed:
        sys.exit(f"not all records were acknowledged: {failed[:3]}")


def produce(broker, topic, codec):
    producer = Producer({"bootstrap.servers": broker, "compression.type": codec, "acks": "all", "linger.ms": 5})
    send_all(producer, topic, (line.split(b"\t", 1) for line in sys.stdin.buffer.read().splitlines()))


def consumer_of(broker, topic, group):
    consumer = Consumer(
        {
            "bootstrap.servers": broker,
            "group.id": group,
            "group.protocol": "consumer",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            "isolation.level": "read_committed",
        }
    )
    consumer.subscribe([topic])
    return consumer


def poll(consumer, most):
    messages = consumer.consume(most, IDLE_TIMEOUT_S if most == 1 else 1)
    for message in messages:
        if message.error():
            sys.exit(str(message.error()))
    return messages


def consume(broker, topic, group, count):
    consumer = consumer_of(broker, topic, group)
    for _ in range(int(count)):
        messages = poll(consumer, 1)
        if not messages:
            sys.exit(f"not all records came within {IDLE_TIMEOUT_S} s")
        sys.stdout.buffer.write(messages[0].key() + b"\t" + messages[0].value() + b"\n")
    consumer.commit(asynchronous=False)
    consumer.close()


def copy(broker, source, target, group, count):
    producer = Producer({"bootstrap.servers": broker, "transactional.id": f"copy-{group}", "linger.ms": 5})
    producer.init_transactions()
    consumer = consumer_of(broker, source, group)
    copied, transactions = 0, 0
    while copied < int(count):
        messages = poll(consumer, 1)
        if not messages:
            sys.exit(f"{copied} of {count} records came")
        messages += poll(consumer, 49)
        records = [(message.key(), message.value()) for message in messages]
        offsets = consumer.position([TopicPartition(part.topic, part.partition) for part in consumer.assignment()])
        offsets = [part for part in offsets if part.offset >= 0]
        if transactions % 3 == 0:
            producer.begin_transaction()
            send_all(producer, target, records)
            producer.abort_transaction()
        producer.begin_transaction()
        send_all(producer, target, records)
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
        producer.commit_transaction()
        copied += len(records)
        transactions += 1
    consumer.close()


def show(data: bytes | None) -> str:
    if data is None:
        return "null"
    return data.decode() if re.fullmatch(rb"[!-~]{1,64}", data) else f"bytes:{len(data)}:{zlib.crc32(data)}"


def report_fetches(statistics: str) -> None:
    brokers = json.loads(statistics)["brokers"].values()
    print("fetches", sum(broker["req"].get("Fetch", 0) for broker in brokers), flush=True)


def follow(broker: str, ca_file: str, isolation: str, *positions: str) -> None:
    config = {
        "bootstrap.servers": broker,
        # The consumer requires a group id, but does not join the group.
        "group.id": "follow",
        "enable.auto.commit": False,
        "isolation.level": isolation,
        "fetch.wait.max.ms": FETCH_MAX_WAIT_MS,
        "statistics.interval.ms": REPORT_INTERVAL_MS,
        "stats_cb": report_fetches,
    }
    consumer = Consumer(config | ({"security.protocol": "ssl", "ssl.ca.location": ca_file} if ca_file else {}))
    starts = (position.split(":") for position in positions)
    consumer.assign([TopicPartition(topic, int(partition), int(offset)) for topic, partition, offset in starts])
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    while not stop.is_set():
        message = consumer.poll(REPORT_INTERVAL_MS / 1000)
        if message is None:
            continue
        if message.error():
            sys.exit(str(message.error()))
        place = (f"{message.topic()}-{message.partition()}", message.offset(), message.timestamp()[1])
        headers = (f"{name}={show(value)}" for name, value in message.headers() or [])
        print("record", *place, show(message.key()), show(message.value()), *headers, flush=True)
    consumer.close()


def search(broker: str, topic: str, timestamp: str) -> None:
    consumer = Consumer({"bootstrap.servers": broker, "group.id": "search"})
    print(consumer.offsets_for_times([TopicPartition(topic, 0, int(timestamp))], IDLE_TIMEOUT_S)[0].offset)
    consumer.close()


if __name__ == "__main__":
    commands = {"produce": produce, "consume": consume, "copy": copy, "follow": follow, "search": search}
    commands[sys.argv[1]](*sys.argv[2:])
