import json


def authorize(event, context):
    effect = "Allow" if event["authorizationToken"] == "good" else "Deny"
    statement = {"Action": "execute-api:Invoke", "Effect": effect, "Resource": event["methodArn"]}
    return {"principalId": "user", "policyDocument": {"Version": "2012-10-17", "Statement": [statement]}}


def handler(event, context):
    return {
        "statusCode": 201,
        "headers": {"Location": f"/orders/{json.loads(event['body'])['n']}"},
        "body": event["body"],
    }
