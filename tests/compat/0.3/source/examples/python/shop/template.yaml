AWSTemplateFormatVersion: "2010-09-09"
Transform: AWS::Serverless-2016-10-31
Description: A shop for furniture that is made to order

Parameters:
  Stage:
    Type: String
    Default: dev

Globals:
  Function:
    Runtime: python3.13
    CodeUri: src
    Timeout: 25
    Environment:
      Variables:
        ORDERS_TABLE: !Ref Orders

Resources:
  # The API, for customers who have a token.
  ShopApi:
    Type: AWS::Serverless::HttpApi
    Properties:
      Auth:
        DefaultAuthorizer: Token
        Authorizers:
          Token:
            FunctionArn: !GetAtt Authorize.Arn
            Identity: {Headers: [Authorization]}
            AuthorizerPayloadFormatVersion: "2.0"
            EnableSimpleResponses: true
            EnableFunctionDefaultPermissions: true

  Tokens:
    Type: AWS::Serverless::SimpleTable
    Properties:
      PrimaryKey: {Name: token, Type: String}

  Authorize:
    Type: AWS::Serverless::Function
    Properties:
      Handler: authorize.handler
      Environment:
        Variables:
          TOKENS_TABLE: !Ref Tokens
      Policies:
        - DynamoDBReadPolicy: {TableName: !Ref Tokens}

  Api:
    Type: AWS::Serverless::Function
    Properties:
      Handler: api.handler
      Environment:
        Variables:
          INCOMING_QUEUE: !Ref Incoming
      Policies:
        - SQSSendMessagePolicy: {QueueName: !GetAtt Incoming.QueueName}
        - DynamoDBReadPolicy: {TableName: !Ref Orders}
        - Statement:
            - {Effect: Allow, Action: "lambda:SendDurableExecutionCallbackSuccess", Resource: !Sub "${Fulfill.Arn}:*"}
      Events:
        Place: {Type: HttpApi, Properties: {ApiId: !Ref ShopApi, Method: POST, Path: /orders}}
        Show: {Type: HttpApi, Properties: {ApiId: !Ref ShopApi, Method: GET, Path: "/orders/{id}"}}
        Sign: {Type: HttpApi, Properties: {ApiId: !Ref ShopApi, Method: POST, Path: "/orders/{id}/signature"}}

  # New orders wait in a queue. One that fails three times moves to the dead-letter queue.
  Incoming:
    Type: AWS::SQS::Queue
    Properties:
      VisibilityTimeout: 150
      RedrivePolicy: {deadLetterTargetArn: !GetAtt IncomingDead.Arn, maxReceiveCount: 3}

  IncomingDead:
    Type: AWS::SQS::Queue
    Properties:
      MessageRetentionPeriod: 1209600

  Intake:
    Type: AWS::Serverless::Function
    Properties:
      Handler: intake.handler
      Environment:
        Variables:
          FULFILL_FUNCTION: !Ref Fulfill.Alias
      Policies:
        - DynamoDBWritePolicy: {TableName: !Ref Orders}
        - LambdaInvokePolicy: {FunctionName: !Ref Fulfill}
      Events:
        Order:
          Type: SQS
          Properties:
            Queue: !GetAtt Incoming.Arn
            FunctionResponseTypes: [ReportBatchItemFailures]

  # One durable execution follows each order from the payment to the customer's signature.
  Fulfill:
    Type: AWS::Serverless::Function
    Properties:
      Handler: fulfill.handler
      AutoPublishAlias: live
      DurableConfig: {ExecutionTimeout: 5184000, RetentionPeriodInDays: 90}
      Policies:
        - DynamoDBWritePolicy: {TableName: !Ref Orders}

  # Each change of an order's status goes to a topic. The mail system subscribes to two of them.
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: !Sub orders-${Stage}
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      StreamSpecification: {StreamViewType: NEW_AND_OLD_IMAGES}

  Announce:
    Type: AWS::Serverless::Function
    Properties:
      Handler: announce.handler
      Environment:
        Variables:
          UPDATES_TOPIC: !Ref Updates
      Policies:
        - SNSPublishMessagePolicy: {TopicName: !GetAtt Updates.TopicName}
      Events:
        Change:
          Type: DynamoDB
          Properties: {Stream: !GetAtt Orders.StreamArn, StartingPosition: TRIM_HORIZON}

  Updates:
    Type: AWS::SNS::Topic

  Mail:
    Type: AWS::SQS::Queue
    Properties:
      MessageRetentionPeriod: 1209600

  MailSubscription:
    Type: AWS::SNS::Subscription
    Properties:
      TopicArn: !Ref Updates
      Protocol: sqs
      Endpoint: !GetAtt Mail.Arn
      RawMessageDelivery: true
      FilterPolicy: {status: [SHIPPED, LOST]}

  MailPolicy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref Mail]
      PolicyDocument:
        Statement:
          - Effect: Allow
            Principal: {Service: sns.amazonaws.com}
            Action: sqs:SendMessage
            Resource: !GetAtt Mail.Arn
            Condition: {ArnEquals: {"aws:SourceArn": !Ref Updates}}

  # Every Monday, the orders are counted by their status.
  Reports:
    Type: AWS::Serverless::SimpleTable
    Properties:
      PrimaryKey: {Name: day, Type: String}

  Report:
    Type: AWS::Serverless::Function
    Properties:
      Handler: report.handler
      Environment:
        Variables:
          REPORTS_TABLE: !Ref Reports
      Policies:
        - DynamoDBReadPolicy: {TableName: !Ref Orders}
        - DynamoDBWritePolicy: {TableName: !Ref Reports}
      Events:
        Weekly: {Type: Schedule, Properties: {Schedule: "cron(0 6 ? * MON *)"}}

Outputs:
  Url:
    Value: !Sub https://${ShopApi}.execute-api.${AWS::Region}.amazonaws.com
