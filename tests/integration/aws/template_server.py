"""A template beside servers of --endpoint: what it has is made there, once, and its functions are called by what comes there."""
import json

from aws_server import Kinesis, Services
from harness import read_lines, wait_until
from project import Project

TEMPLATE = """Transform: AWS::Serverless-2016-10-31
Resources:
  Orders: {Type: AWS::SQS::Queue, Properties: {VisibilityTimeout: 40, RedrivePolicy: {deadLetterTargetArn: !GetAtt Dead.Arn, maxReceiveCount: 10}}}
  Dead: {Type: AWS::SQS::Queue}
  News: {Type: AWS::SNS::Topic, Properties: {Subscription: [{Protocol: sqs, Endpoint: !GetAtt Orders.Arn}]}}
  MaySend:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref Orders]
      PolicyDocument: {Statement: [{Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: "sqs:SendMessage", Resource: !GetAtt Orders.Arn}]}
  Clicks: {Type: AWS::Kinesis::Stream, Properties: {ShardCount: 2}}
  Simple: {Type: AWS::Serverless::SimpleTable}
  Stock:
    Type: AWS::DynamoDB::Table
    Properties:
      AttributeDefinitions: [{AttributeName: sku, AttributeType: S}]
      KeySchema: [{AttributeName: sku, KeyType: HASH}]
      StreamSpecification: {StreamViewType: NEW_IMAGE}
  Note:
    Type: AWS::Serverless::Function
    Properties:
      CodeUri: src
      Handler: app.handler
      Runtime: python3.13
      Environment: {Variables: {QUEUE: !Ref Orders, NOTES: 'FOLDER/notes'}}
      Events:
        Order: {Type: SQS, Properties: {Queue: !GetAtt Orders.Arn}}
        Change: {Type: DynamoDB, Properties: {Stream: !GetAtt Stock.StreamArn, StartingPosition: TRIM_HORIZON}}
"""
CODE = """import json, os

def handler(event, context):
    with open(os.environ["NOTES"], "a") as f:
        for record in event["Records"]:
            said = record["body"] if "body" in record else record["dynamodb"]["Keys"]["sku"]["S"]
            f.write(json.dumps([said, os.environ["QUEUE"]]) + "\\n")
"""


def wait_for_record(p, said):
    """The line of a record that has this text."""
    def find():
        return [line for line in read_lines(p.path("notes")) if said in line]
    return json.loads(wait_until(f"a record with {said!r}", find, ignore=FileNotFoundError)[0])


def live(services, kinesis):
    sqs, tables, streams = services.client("sqs"), services.client("dynamodb"), kinesis.client("kinesis")
    project = Project({"src/app.py": CODE}, "--endpoint", f"sqs={services.url}", "--endpoint", f"dynamodb={services.url}",
                      "--endpoint", f"kinesis={kinesis.url}")
    project.save("template.yaml", TEMPLATE.replace("FOLDER", project.folder.name))
    with project as p:
        url = sqs.get_queue_url(QueueName="Orders")["QueueUrl"]
        attributes = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
        assert attributes["VisibilityTimeout"] == "40", attributes
        assert json.loads(attributes["RedrivePolicy"])["deadLetterTargetArn"].endswith(":Dead"), attributes
        assert sorted(tables.list_tables()["TableNames"]) == ["Simple", "Stock"]
        assert streams.describe_stream_summary(StreamName="Clicks")["StreamDescriptionSummary"]["OpenShardCount"] == 2
        sqs.send_message(QueueUrl=url, MessageBody="one")
        assert wait_for_record(p, "one")[1].startswith(services.url + "/"), "the URL of a queue leads to its server"
        tables.put_item(TableName="Stock", Item={"sku": {"S": "apples"}})
        wait_for_record(p, "apples")
        p.host.call("POST", "/_lambdainvoke/occur/sns", {"topic": "arn:aws:sns:us-east-1:000000000000:News", "message": "extra"})
        wait_for_record(p, "extra")
        assert not [line for line in p.seen if "warning" in line], p.seen
    with project as p:                   # all is there already
        assert not [line for line in p.seen if "warning" in line], p.seen
        tables.put_item(TableName="Stock", Item={"sku": {"S": "pears"}})
        wait_for_record(p, "pears")


def main():
    services = Services()
    try:
        kinesis = Kinesis()
        try:
            live(services, kinesis)
        finally:
            kinesis.end()
    finally:
        services.end()
    print("queues, streams and tables of a template are made on servers, once, and call its functions")


if __name__ == "__main__":
    main()
