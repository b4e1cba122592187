"""Authenticates with kafka-python, confluent-kafka or kcat, writes a record and reads it back.

    logins.py CLIENT < ATTEMPTS

ATTEMPTS is a JSON list, as `authentication.rs` writes it. Prints a line for each: its name, a tab, and `ok` or the errors.
"""

import base64
import json
import logging
import multiprocessing
import queue
import re
import subprocess
import sys
import threading
import time
import urllib.request

TOPIC = "orders"
DEADLINE_S = 60


def librdkafka_config(attempt):
    config = {"bootstrap.servers": attempt["broker"], "ssl.ca.location": attempt["ca"], "security.protocol": "SASL_SSL"}
    if "certificate" in attempt:
        files = {"ssl.certificate.location": attempt["certificate"], "ssl.key.location": attempt["certificate"]}
        return {**config, **files, "security.protocol": "SSL"}
    config["sasl.mechanism"] = attempt["mechanism"]
    if attempt["mechanism"] == "GSSAPI":
        # The tickets are in the cache: no kinit is run.
        return {**config, "sasl.kerberos.min.time.before.relogin": "0"}
    if attempt["mechanism"] != "OAUTHBEARER":
        return {**config, "sasl.username": attempt["user"], "sasl.password": attempt["password"]}
    if "provider" not in attempt:
        return {**config, "enable.sasl.oauthbearer.unsecure.jwt": "true", "sasl.oauthbearer.config": "principal=" + attempt["user"]}
    oidc = {"method": "oidc", "client.id": attempt["user"], "client.secret": attempt["password"], "token.endpoint.url": attempt["provider"]}
    return {**config, **{"sasl.oauthbearer." + key: value for key, value in oidc.items()}}


def librdkafka(attempt):
    from confluent_kafka import Consumer, Producer, TopicPartition

    results, end = [], time.monotonic() + DEADLINE_S
    producer = Producer({**librdkafka_config(attempt), "error_cb": lambda error: results.append((error, None)), "log_level": 0})
    producer.produce(TOPIC, attempt["name"], on_delivery=lambda error, record: results.append((error, record.offset())))
    while not results and time.monotonic() < end:
        producer.poll(0.1)
    producer.purge()
    error, offset = results[0]
    if error:
        return str(error)
    consumer = Consumer({**librdkafka_config(attempt), "group.id": "readers", "enable.auto.commit": False})
    consumer.assign([TopicPartition(TOPIC, 0, offset)])
    return consumer.poll(DEADLINE_S).value().decode()


def kcat(attempt):
    command = ["kcat", "-t", TOPIC, *(part for item in librdkafka_config(attempt).items() for part in ["-X", "=".join(item)])]
    written = subprocess.run([*command, "-P"], input=attempt["name"], capture_output=True, text=True, timeout=DEADLINE_S)
    if written.returncode:
        return written.stderr
    read = subprocess.run([*command, "-C", "-e"], capture_output=True, text=True, timeout=DEADLINE_S)
    return attempt["name"] if attempt["name"] in read.stdout.splitlines() else read.stderr


def kafka_python_config(attempt):
    from kafka.net.sasl.oauth import AbstractTokenProvider

    class Provider(AbstractTokenProvider):
        def token(self):
            login = base64.b64encode(f"{attempt['user']}:{attempt['password']}".encode()).decode()
            request = urllib.request.Request(attempt["provider"], b"grant_type=client_credentials", {"Authorization": "Basic " + login})
            return json.load(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request))["access_token"]

    config = {"bootstrap_servers": attempt["broker"], "ssl_cafile": attempt["ca"], "security_protocol": "SASL_SSL"}
    if "certificate" in attempt:
        return {**config, "security_protocol": "SSL", "ssl_certfile": attempt["certificate"]}
    if attempt["mechanism"] == "GSSAPI":
        return {**config, "sasl_mechanism": "GSSAPI"}
    login = {"sasl_plain_username": attempt["user"], "sasl_plain_password": attempt["password"], "sasl_oauth_token_provider": Provider()}
    return {**config, **login, "sasl_mechanism": attempt["mechanism"]}


def keep_last_answers():
    """kafka-python drops data that arrives with EOF, and brokers disconnect right after rejecting a login."""
    from kafka.net.transport import KafkaSSLTransport

    receive = KafkaSSLTransport._sock_recv

    def data_before_the_end(transport):
        data, error = receive(transport)
        return data, None if data else error

    KafkaSSLTransport._sock_recv = data_before_the_end


def kafka_python(attempt):
    from kafka import KafkaConsumer, KafkaProducer, TopicPartition

    keep_last_answers()
    producer = KafkaProducer(**kafka_python_config(attempt))
    offset = producer.send(TOPIC, attempt["name"].encode()).get(DEADLINE_S).offset
    consumer = KafkaConsumer(**kafka_python_config(attempt), consumer_timeout_ms=DEADLINE_S * 1000)
    consumer.assign([TopicPartition(TOPIC, 0)])
    consumer.seek(TopicPartition(TOPIC, 0), offset)
    return next(consumer).value.decode()


def outcome(attempt):
    """Returns the client's first result, exception or logged rejection, since kafka-python keeps retrying."""
    results = queue.Queue()

    class Refusals(logging.Handler):
        def emit(self, record):
            if re.search("AuthenticationFailed|ALERT", record.getMessage()):
                results.put(record.getMessage())

    def run():
        try:
            results.put({"librdkafka": librdkafka, "kcat": kcat, "kafka-python": kafka_python}[sys.argv[1]](attempt))
        except Exception as error:
            results.put(repr(error))

    logging.getLogger("kafka").addHandler(Refusals())
    threading.Thread(target=run, daemon=True).start()
    result = results.get()
    return attempt["name"] + "\t" + ("ok" if result == attempt["name"] else " ".join(result.split()))


# One process per attempt keeps the logs separate.
with multiprocessing.get_context("fork").Pool(4, maxtasksperchild=1) as pool:
    print("\n".join(pool.map(outcome, json.load(sys.stdin), chunksize=1)))
