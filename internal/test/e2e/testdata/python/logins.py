"""Produces a record for each line of stdin, and prints "ok" or the error. See loginAttempt in logins_test.go for the lines.

The argument is the client: confluent (librdkafka) or kafka-python.
"""
import logging
import sys
import time


def with_confluent(address, protocol, mechanism, secret, authority):
    from confluent_kafka import Producer

    outcomes = []
    settings = {"bootstrap.servers": address, "security.protocol": protocol, "error_cb": outcomes.append, "log_level": 0}
    if protocol.endswith("SSL"):
        settings["ssl.ca.location"] = authority
    if protocol == "SSL":
        settings.update({"ssl.certificate.location": secret, "ssl.key.location": secret})
    elif mechanism == "OAUTHBEARER":
        settings.update({"sasl.mechanism": mechanism, "oauth_cb": lambda _: (secret, time.time() + 3600)})
    else:
        settings.update({"sasl.mechanism": mechanism, "sasl.username": "shop", "sasl.password": secret})

    producer = Producer(settings)
    producer.produce("shop", b"v", on_delivery=lambda error, _: outcomes.append(error or "ok"))
    while not outcomes:
        producer.poll(0.05)
    producer.purge()
    return outcomes[0]


class Errors(logging.Handler):
    """kafka-python tries again until its time is up, and only its log has the reason."""

    text = ""

    def emit(self, record):
        self.text += self.format(record)


def with_kafka_python(address, protocol, mechanism, secret, authority):
    from kafka import KafkaProducer

    class Token:
        def token(self):
            return secret

        def extensions(self):
            return {}

    settings = {"bootstrap_servers": address, "security_protocol": protocol, "ssl_cafile": authority}
    if protocol == "SSL":
        settings.update(ssl_certfile=secret, ssl_keyfile=secret)
    elif mechanism == "OAUTHBEARER":
        from kafka.net.sasl.oauth import AbstractTokenProvider

        settings.update(sasl_mechanism=mechanism, sasl_oauth_token_provider=type("T", (Token, AbstractTokenProvider), {})())
    else:
        settings.update(sasl_mechanism=mechanism, sasl_plain_username="shop", sasl_plain_password=secret)

    log = Errors(logging.ERROR)
    logging.getLogger("kafka").handlers = [log]
    try:
        producer = KafkaProducer(bootstrap_timeout_ms=5000, **settings)
        producer.send("shop", b"v").get(30)
        producer.close()
        return "ok"
    except Exception as error:
        return f"{error!r} {log.text}"


attempt = {"confluent": with_confluent, "kafka-python": with_kafka_python}[sys.argv[1]]
for line in sys.stdin:
    print(str(attempt(*line.split())).replace("\n", " "), flush=True)
