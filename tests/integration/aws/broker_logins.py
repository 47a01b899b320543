"""The logins of RabbitMQ, ActiveMQ and DocumentDB mappings come from Secrets Manager or a file, and are fetched again after a failed login.
Each broker here speaks only enough of its protocol to receive a password and refuse it. tests/brokers/kafka_logins.py does the same for Kafka."""
import base64
import contextlib
import json
import os
import socket
import struct
import threading
import urllib.parse

from harness import wait_until
from mock_aws import ACCOUNT, MockAws, create_mapping, enter_namespace, wait_for_result
from serve import BUILD, skip_part

enter_namespace()
aws = MockAws()
SECRET = f"arn:aws:secretsmanager:eu-west-1:{ACCOUNT}:secret:broker-AbCdEf"
ACCESS = {"SourceAccessConfigurations": [{"Type": "BASIC_AUTH", "URI": SECRET}]}
BROKER = {"arn": f"arn:aws:mq:eu-west-1:{ACCOUNT}:broker:shop:b-1", "Queues": ["orders"], **ACCESS}
DATABASE = {"arn": f"arn:aws:rds:eu-west-1:{ACCOUNT}:cluster:shop", "StartingPosition": "LATEST", "DocumentDBEventSourceConfig": {"DatabaseName": "shop"}, **ACCESS}
aws.hidden |= {"first p@ss", "second:p/ss"}


def rabbitmq(receive, send):
    def method(number, arguments):
        send(struct.pack(">BHIHH", 1, 0, len(arguments) + 4, 10, number) + arguments + b"\xce")
    receive(8)
    method(10, b"\0\x09\0\0\0\0\0\0\0\x05PLAIN\0\0\0\x05en_US")
    receive(struct.unpack(">BHI", receive(7))[2] + 1)
    method(50, struct.pack(">HB", 403, 14) + b"ACCESS_REFUSED\0\0\0\0")


def activemq(receive, send):
    def frame(body):
        send(struct.pack(">IBBH", len(body) + 8, 2, 1, 0) + body)
    send(receive(8))
    frame(b"\0\x53\x40\xc0\x08\x01\xa3\x05PLAIN")
    receive(struct.unpack(">I", receive(4))[0] - 4)
    frame(b"\0\x53\x44\xc0\x03\x01\x50\x01")


def mongodb(receive, send):
    while True:
        size, request, _, operation = struct.unpack("<iiii", receive(16))
        members = {"ok": 0, "code": 18} if b"saslStart" in receive(size - 16) else {"ok": 1, "maxWireVersion": 13}
        body = b"".join(b"\x10" + name.encode() + struct.pack("<xi", value) for name, value in members.items()) + b"\x08ismaster\0\1"
        reply = (struct.pack("<iqii", 0, 0, 0, 1) if operation == 2004 else bytes(5)) + struct.pack("<i", len(body) + 5) + body + b"\0"
        send(struct.pack("<iiii", len(reply) + 16, 1, request, 1 if operation == 2004 else operation) + reply)


class Broker:
    def __init__(self, protocol):
        self.protocol, self.received, self.socket = protocol, b"", socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.socket.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            threading.Thread(target=self.talk, args=(self.socket.accept()[0],), daemon=True).start()

    def talk(self, peer):
        def receive(size):
            data = peer.recv(size, socket.MSG_WAITALL)
            self.received += data
            if len(data) < size:
                raise ConnectionResetError
            return data
        with peer, contextlib.suppress(OSError):
            self.protocol(receive, peer.sendall)
            receive(1)

    def wait_for_login(self, password):
        login = f"\0me\0{password}".encode()       # libmongoc sends it in base64
        wait_until(f"a login with {password}", lambda: login in self.received or base64.b64encode(login) in self.received)


def check(protocol, endpoint, mapping):
    broker, key = Broker(protocol), aws.issue("file")
    endpoint, keys = endpoint.format(broker.address), aws.write("keys", key.profile("default"))
    aws.services.secrets.clear()
    with aws.server("--endpoint", endpoint.rstrip("?&"), "--endpoint", f"secretsmanager={aws.url}", "--endpoint-keys", keys) as host:
        uuid = create_mapping(host, **mapping)
        wait_for_result(host, uuid, f"Cannot get the secret {SECRET}: GetSecretValue failed (HTTP 400): ResourceNotFoundException")
        aws.services.secrets[SECRET] = json.dumps({"password": "first p@ss"})
        wait_for_result(host, uuid, 'must have the string fields "username" and "password"')
        assert not broker.received
        for password in ("first p@ss", "second:p/ss"):
            aws.services.secrets[SECRET] = json.dumps({"username": "me", "password": password})
            broker.wait_for_login(password)
    login = aws.write("login", "\ufeffme:second:p/ss\r\n")
    with aws.server("--endpoint", f"{endpoint}loginfile={urllib.parse.quote(login)}", "--endpoint-keys", keys) as host:
        broker.received = b""
        create_mapping(host, **mapping)
        broker.wait_for_login("second:p/ss")
        aws.write("login", json.dumps({"username": "me", "password": "first p@ss"}))
        broker.wait_for_login("first p@ss")
    assert key.secret.encode() not in broker.received


checked = []
for library, *arguments in (("amqp", rabbitmq, "mq=amqp://{}?", BROKER), ("activemq", activemq, "mq=activemq://{}?", BROKER),
                            ("mongo", mongodb, "docdb=mongodb://{}/?authMechanism=PLAIN&", DATABASE)):
    if os.path.exists(os.path.join(BUILD, f"liblambdainvoke-{library}.so")):
        check(*arguments)
        checked.append(library)
    else:
        skip_part(f"liblambdainvoke-{library} is not built")

if os.path.exists(os.path.join(BUILD, "liblambdainvoke-kafka.so")):
    with aws.server("--endpoint", "kafka=kafka://127.0.0.1:1", "--endpoint-keys", aws.write("keys", aws.issue("file").profile("default"))) as server:
        for method_type in ("SASL_SCRAM_512_AUTH", "CLIENT_CERTIFICATE_TLS_AUTH", "SERVER_ROOT_CA_CERTIFICATE"):
            assert f"{method_type} needs a secret" in create_mapping(
                server, f"arn:aws:kafka:eu-west-1:{ACCOUNT}:cluster/shop/1-2", 400, Topics=["orders"], StartingPosition="LATEST",
                SourceAccessConfigurations=[{"Type": method_type, "URI": SECRET}])
    checked.append("kafka")
else:
    skip_part("liblambdainvoke-kafka is not built")
print("logins of", ", ".join(checked))
