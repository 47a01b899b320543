# No record of 100,000 is lost with a mock of AWS whose keys expire every 5 seconds.
RECORDS=100000 exec sh tests/integration/aws/aws_expiry.sh
