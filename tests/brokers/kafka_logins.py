"""`make check-kafka-logins`: lambdainvoked --aws logs in to a real Kafka broker with SCRAM, PLAIN, a client certificate and IAM, over TLS with a
private CA. The mock of AWS plays Secrets Manager and MSK, and verifies the IAM tokens for the broker. It runs in a network namespace."""
import base64
import ctypes
import json
import os
import pathlib
import shlex
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration"))
from harness import wait_until  # noqa: E402
from mock_aws import ACCOUNT, MAPPINGS, MockAws, create_mapping, enter_namespace, wait_for_result  # noqa: E402

enter_namespace()
aws = MockAws(lifetime=8)
aws.hidden |= {"scram-password", "first-password", "second-password", "wrong-password", "key-password"}
CLUSTER = f"arn:aws:kafka:eu-west-1:{ACCOUNT}:cluster/shop/1-2"
rdkafka = ctypes.CDLL("librdkafka.so.1")
rdkafka.rd_kafka_conf_new.restype = rdkafka.rd_kafka_new.restype = rdkafka.rd_kafka_topic_new.restype = ctypes.c_void_p


def produce(topic, text):
    conf, why = ctypes.c_void_p(rdkafka.rd_kafka_conf_new()), ctypes.create_string_buffer(200)
    rdkafka.rd_kafka_conf_set(conf, b"bootstrap.servers", brokers["KAFKA_BROKERS"].encode(), why, ctypes.c_size_t(200))
    client = ctypes.c_void_p(rdkafka.rd_kafka_new(0, conf, why, ctypes.c_size_t(200)))
    handle = ctypes.c_void_p(rdkafka.rd_kafka_topic_new(client, topic.encode(), None))
    assert rdkafka.rd_kafka_produce(handle, 0, 2, text.encode(), ctypes.c_size_t(len(text)), None, ctypes.c_size_t(0), None) == 0    # 2: copy
    assert rdkafka.rd_kafka_flush(client, 60000) == 0
    rdkafka.rd_kafka_topic_destroy(handle)
    rdkafka.rd_kafka_destroy(client)


def values():
    events = [json.loads(line.split("\t", 1)[1]) for line in aws.ledger().split("\n")[:-1]]
    return [base64.b64decode(record["value"]).decode() for event in events for records in event["records"].values() for record in records]


def wait_for_value(text):
    wait_until(f"a record with {text!r}", lambda: any(text in value for value in values()))


def secret(name, **members):
    arn = f"arn:aws:secretsmanager:eu-west-1:{ACCOUNT}:secret:{name}"
    aws.services.secrets[arn] = json.dumps(members)
    return arn


def map_topic(host, topic, access=None, servers=None, **more):
    source = {"SelfManagedEventSource": {"Endpoints": {"KAFKA_BOOTSTRAP_SERVERS": [servers]}}} if servers else {"arn": CLUSTER}
    if access:
        more["SourceAccessConfigurations"] = [{"Type": kind, **({"URI": uri} if uri else {})} for kind, uri in access.items()]
    return create_mapping(host, Topics=[topic], **source, **{"StartingPosition": "TRIM_HORIZON", **more})


def check_destination(host, name, access=None, servers=None):
    """The broker has no listener without a login here, so the failure record arrives only if its producer logs in, too."""
    produce(f"{name}-in", f"{name} record")
    produce(f"{name}-failed", "first")
    map_topic(host, f"{name}-in", access, servers, FunctionName="fail", MaximumRetryAttempts=0,
              DestinationConfig={"OnFailure": {"Destination": f"kafka://{name}-failed"}})
    map_topic(host, f"{name}-failed", access, servers)
    wait_for_value(base64.b64encode(f"{name} record".encode()).decode())


def check_msk():
    """The brokers are looked up by the cluster's ARN. The system trusts MSK's certificates, so here it trusts the test's CA."""
    aws.services.clusters[CLUSTER] = {"bootstrapBrokerStringSaslIam": brokers["KAFKA_SASL_TLS_BROKERS"], "bootstrapBrokerStringTls": brokers["KAFKA_TLS_BROKERS"]}
    with aws.server("--aws", "--endpoint", f"kafka=kafka://*?ssl.ca.location={folder}/ca.pem") as host:
        produce("iam", "by IAM")
        aws.allowed.remove("kafka-cluster:Connect")
        uuid = map_topic(host, "iam")
        wait_for_result(host, uuid, "SASL authentication failed")
        aws.allowed.add("kafka-cluster:Connect")
        wait_for_value("by IAM")
        assert f'"bootstrapServers":"{brokers["KAFKA_SASL_TLS_BROKERS"]}"' in aws.ledger()
        check_destination(host, "iam")

        produce("scram", "by SCRAM")
        access = {"SASL_SCRAM_512_AUTH": secret("scram", username="scram", password="wrong-password")}
        uuid = map_topic(host, "scram", access)
        wait_for_result(host, uuid, "the cluster has no brokers for SASL/SCRAM")
        aws.services.clusters[CLUSTER]["bootstrapBrokerStringSaslScram"] = brokers["KAFKA_SASL_TLS_BROKERS"]
        wait_for_result(host, uuid, "SASL authentication failed")
        secret("scram", username="scram", password="scram-password")
        wait_for_value("by SCRAM")
        check_destination(host, "scram", access)


def check_self_managed():
    tls, sasl = brokers["KAFKA_TLS_BROKERS"], brokers["KAFKA_SASL_TLS_BROKERS"]
    key = subprocess.run(["openssl", "pkcs8", "-topk8", "-in", folder / "client.key", "-passout", "pass:key-password"], check=True, capture_output=True, text=True)
    aws.hidden.add(key.stdout.split("\n")[1])
    settings = "?session.timeout.ms=6000&heartbeat.interval.ms=500"
    with aws.server("--aws", "--endpoint", f"kafka=kafka://{tls}{settings}", "--endpoint", f"{CLUSTER}=kafka://{sasl}{settings}") as host:
        produce("tls", "by certificate")
        ca = {"SERVER_ROOT_CA_CERTIFICATE": secret("ca", certificate=pathlib.Path(aws.ca).read_text("ascii"))}
        access = {**ca, "CLIENT_CERTIFICATE_TLS_AUTH": secret("client", certificate=pathlib.Path(aws.ca).read_text("ascii"),
                                                              privateKey=pathlib.Path(aws.path("ca.key")).read_text("ascii"))}
        uuid = map_topic(host, "tls", access, tls)
        wait_for_result(host, uuid, "Lambda failed to authenticate server")
        secret("ca", certificate=(folder / "ca.pem").read_text())
        wait_for_result(host, uuid, "Server failed to authenticate Lambda")
        secret("client", certificate=(folder / "client.pem").read_text(), privateKey=key.stdout, privateKeyPassword="key-password")
        wait_for_value("by certificate")
        check_destination(host, "tls", access, tls)
        check_destination(host, "own-iam", {**ca, "IAM_AUTH": None}, sasl)

        # A mapping at LATEST that is updated before it could log in.
        produce("latest", "too early")
        time.sleep(0.01)                           # timestamps have milliseconds
        uuid = map_topic(host, "latest", {**ca, "BASIC_AUTH": secret("plain", username="one", password="wrong-password")}, sasl, StartingPosition="LATEST")
        wait_for_result(host, uuid, "SASL authentication failed")
        produce("latest", "before the update")
        assert host.call("PUT", f"{MAPPINGS}/{uuid}", {"BatchSize": 5})[0] == 202
        secret("plain", username="one", password="first-password")
        wait_for_value("before the update")
        assert "too early" not in values()

        # The password is rotated while the mapping has partitions, and the broker is restarted without the old one.
        secret("plain", username="two", password="second-password")
        properties = folder / "server.properties"
        properties.write_text(properties.read_text().replace('user_one="first-password" ', ""))
        recipe("again")
        produce("latest", "after the rotation")
        wait_for_value("after the rotation")


def check_endpoint_logins():
    """Without --aws, a password comes from a file, and IAM uses the key of --endpoint-keys."""
    base = f"kafka=kafka://{brokers['KAFKA_SASL_TLS_BROKERS']}?ssl.ca.location={folder}/ca.pem"
    for name, options, access in (
            ("file", [f"{base}&loginfile={aws.write('login', 'scram:scram-password')}"], {"SASL_SCRAM_512_AUTH": secret("unused")}),
            ("keys", [f"{base}&sasl.mechanisms=AWS_MSK_IAM", "--endpoint-keys", aws.write("keys", aws.issue("file", 3600).profile("default"))], None)):
        with aws.server("--endpoint", *options) as host:
            check_destination(host, name, access)


def recipe(verb):
    subprocess.run(["sh", HERE / "kafka.sh", verb, folder], check=True)


with tempfile.TemporaryDirectory() as temporary:
    folder = pathlib.Path(temporary)
    (folder / "token-url").write_text(aws.url + "/msk-token")
    try:
        recipe("start")
        brokers = dict(shlex.split(line)[0].split("=", 1) for line in (folder / "env").read_text().splitlines())
        for check in (check_msk, check_self_managed, check_endpoint_logins):
            check()
            if os.environ.get("V"):
                print(check.__name__, "passed", flush=True)
    finally:
        recipe("stop")
print(f"kafka: logged in with IAM ({len({key.id for _, operation, key in aws.calls if operation == 'Connect'})} keys), SCRAM, PLAIN and a client certificate")
