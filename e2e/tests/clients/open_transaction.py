"""Begins a transaction by kafka-python, writes a record of an hour ago to partition 0 of a topic, and ends without ending the transaction.

    open_transaction.py BROKER TOPIC ID (known|unknown)

`unknown`: it does not add the partition to the transaction first. A client with that mistake leaves a transaction
hanging.
"""

import os
import sys
import time

from kafka import KafkaProducer, TopicPartition

ACK_TIMEOUT_S = 60
HOUR_MS = 3_600_000

broker, topic, transactional_id, by_coordinator = sys.argv[1:]
producer = KafkaProducer(bootstrap_servers=broker, transactional_id=transactional_id)
producer.init_transactions()
producer.begin_transaction()
if by_coordinator == "unknown":
    producer._transaction_manager._partitions_in_transaction.add(TopicPartition(topic, 0))
then = int(time.time() * 1000) - HOUR_MS
sent = producer.send(topic, partition=0, key=b"key", value=b"value", timestamp_ms=then)
code = 0
try:
    sent.get(timeout=ACK_TIMEOUT_S)
except Exception as error:
    print(repr(error), file=sys.stderr)
    code = 1
# Exit immediately: closing the producer would end the transaction.
os._exit(code)
