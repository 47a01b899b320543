# TLS, SCRAM, PLAIN and IAM logins work with a real Kafka broker.
command -v javac >/dev/null && command -v mvn >/dev/null || { echo 'a JDK or Maven is missing'; exit 77; }
unshare -rn true 2>/dev/null || { echo 'network namespaces are not allowed here'; exit 77; }
sh tests/brokers/kafka.sh download || exit 1
exec unshare -rn "$PYTHON" tests/brokers/kafka_logins.py
