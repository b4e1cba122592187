"""Produces and consumes by confluent-kafka, which is librdkafka, in groups of the new consumer protocol (KIP-848). Records are lines
of standard input and output, key TAB value.

    librdkafka.py produce BROKER TOPIC CODEC
    librdkafka.py consume BROKER TOPIC GROUP COUNT
    librdkafka.py copy BROKER FROM TO GROUP COUNT

`copy` writes the records of one topic to another, and the group's offsets with them, in transactions; it aborts
every third transaction and retries it.
"""

import sys

from confluent_kafka import Consumer, Producer, TopicPartition

ACK_TIMEOUT_S = 60
IDLE_TIMEOUT_S = 60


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


if __name__ == "__main__":
    {"produce": produce, "consume": consume, "copy": copy}[sys.argv[1]](*sys.argv[2:])
