"""secure.py LIBRARY STORES RECORDS LOGINS: a round trip for each login of a JSON list."""

import json
import logging
import sys
import time

from records import PARTITIONS, Checker, key, value

library, stores, n, logins = sys.argv[1], sys.argv[2], int(sys.argv[3]), json.loads(sys.argv[4])
reported = []  # errors that a library only logs or passes to a callback


class Reporter(logging.Handler):
    def emit(self, record):
        reported.append(record.getMessage())


def read(poll):
    check, end = Checker(n), time.time() + 120
    while not check.done():
        if time.time() > end:
            raise TimeoutError(f"only {check.seen} records")
        for record in poll():
            check.record(*record)


def kafka_python(topic, address, mechanism, secret, wrong):
    from kafka import KafkaConsumer, KafkaProducer, TopicPartition
    from kafka.errors import KafkaTimeoutError
    from kafka.net.sasl.oauth import AbstractTokenProvider

    class Provider(AbstractTokenProvider):
        def token(self):
            return secret

    config = dict(bootstrap_servers=address, ssl_cafile=f"{stores}/ca.pem")
    if mechanism:
        config.update(security_protocol="SASL_SSL", sasl_mechanism=mechanism, sasl_plain_username="alice",
                      sasl_plain_password=secret, sasl_oauth_token_provider=Provider())
    else:
        config.update(security_protocol="SSL", ssl_certfile=f"{stores}/{secret}.pem", ssl_keyfile=f"{stores}/{secret}.key")
    # The library repeats a refused login until its timeout, which is short here.
    for _ in range(40 if wrong else 0):
        try:
            KafkaProducer(bootstrap_timeout_ms=1000, **config).close()
            break
        except KafkaTimeoutError:
            if any("Connection lost" in line for line in reported):
                raise
    p = KafkaProducer(acks="all", **config)
    for sent in [p.send(topic, value(i), key(i), partition=i % PARTITIONS) for i in range(n)]:
        sent.get(60)
    p.close()
    c = KafkaConsumer(auto_offset_reset="earliest", group_id=None, **config)
    c.assign([TopicPartition(topic, p) for p in range(PARTITIONS)])
    read(lambda: [(m.partition, m.offset, m.key, m.value) for batch in c.poll(1000).values() for m in batch])
    c.close()


def confluent_kafka(topic, address, mechanism, secret, wrong):
    from confluent_kafka import Consumer, Producer, TopicPartition

    config = {"bootstrap.servers": address, "ssl.ca.location": f"{stores}/ca.pem", "error_cb": reported.append,
              "security.protocol": "SASL_SSL", "sasl.mechanism": mechanism or "PLAIN"}
    if mechanism == "OAUTHBEARER":
        config["oauth_cb"] = lambda _: (secret, time.time() + 3000)
    elif mechanism:
        config.update({"sasl.username": "alice", "sasl.password": secret})
    else:
        config.update({"security.protocol": "SSL", "ssl.certificate.location": f"{stores}/{secret}.pem",
                       "ssl.key.location": f"{stores}/{secret}.key"})
    p, end = Producer(config), time.time() + 120
    for i in range(n):
        p.produce(topic, value(i), key(i), i % PARTITIONS)
    while p.flush(0.1):
        if reported or time.time() > end:
            raise ConnectionError("not delivered")
    c = Consumer({**config, "group.id": "unused", "enable.auto.commit": False, "fetch.wait.max.ms": 10})
    c.assign([TopicPartition(topic, p, 0) for p in range(PARTITIONS)])
    read(lambda: [(m.partition(), m.offset(), m.key(), m.value()) for m in c.consume(n, 0.1) if not m.error()])
    c.close()


logging.getLogger().addHandler(Reporter(logging.WARNING))
round_trip = {"kafka-python": kafka_python, "confluent-kafka": confluent_kafka}[library]
for login in logins:
    reported = []
    try:
        round_trip(*(login[field] for field in ("Topic", "Address", "Mechanism", "Secret", "Wrong")))
        outcome = "ok"
    except Exception as e:
        outcome = repr((e, reported[:20]))
    print(login["Topic"], outcome, flush=True)
