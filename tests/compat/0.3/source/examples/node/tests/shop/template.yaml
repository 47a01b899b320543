Transform: AWS::Serverless-2016-10-31
Parameters:
  Stage: { Type: String, Default: prod }
Globals:
  Function:
    Runtime: nodejs22.x
    CodeUri: src/orders
    Environment:
      Variables:
        STAGE: !Ref Stage
Resources:
  Api:
    Type: AWS::Serverless::HttpApi
    Properties:
      Auth:
        DefaultAuthorizer: Token
        Authorizers:
          Token:
            FunctionArn: !GetAtt Authorizer.Arn
            AuthorizerPayloadFormatVersion: "2.0"
            EnableSimpleResponses: true
            Identity: { Headers: [Authorization] }
  Authorizer:
    Type: AWS::Serverless::Function
    Properties: { Handler: app.authorize }
  Post:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.post
      Environment: { Variables: { NEXT: !Ref Incoming } }
      Events:
        Post: { Type: HttpApi, Properties: { ApiId: !Ref Api, Method: POST, Path: /orders } }
  IncomingDead:
    Type: AWS::SQS::Queue
  Incoming:
    Type: AWS::SQS::Queue
    Properties:
      RedrivePolicy: { deadLetterTargetArn: !GetAtt IncomingDead.Arn, maxReceiveCount: 3 }
  Accepted:
    Type: AWS::SQS::Queue
  Intake:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.intake
      Environment: { Variables: { NEXT: !Ref Accepted } }
      Events:
        Queue: { Type: SQS, Properties: { Queue: !GetAtt Incoming.Arn } }
  Worker:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.work
      Environment: { Variables: { TABLE: !Ref Orders } }
      Events:
        Queue: { Type: SQS, Properties: { Queue: !GetAtt Accepted.Arn } }
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{ AttributeName: id, AttributeType: S }]
      KeySchema: [{ AttributeName: id, KeyType: HASH }]
      StreamSpecification: { StreamViewType: NEW_AND_OLD_IMAGES }
  Audit:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.ignore
      Events:
        Changes: { Type: DynamoDB, Properties: { Stream: !GetAtt Orders.StreamArn, StartingPosition: TRIM_HORIZON } }
        Nightly: { Type: Schedule, Properties: { Schedule: cron(0 3 * * ? *) } }
  Uploads:
    Type: AWS::S3::Bucket
  Transformed:
    Type: AWS::SNS::Topic
  Transform:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.transform
      Environment: { Variables: { TOPIC: !Ref Transformed } }
      Events:
        Upload: { Type: S3, Properties: { Bucket: !Ref Uploads, Events: "s3:ObjectCreated:*" } }
  Index:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.ignore
      Events:
        Done: { Type: SNS, Properties: { Topic: !Ref Transformed } }
  Quote:
    Type: AWS::Serverless::Function
    Metadata: { BuildMethod: esbuild, BuildProperties: { EntryPoints: [app.ts] } }
    Properties: { CodeUri: src/ts, Handler: app.handler }
  Legacy:
    Type: AWS::Serverless::Function
    Properties: { Runtime: python3.13, Handler: app.handler }
  Network:
    Type: AWS::EC2::VPC
Outputs:
  QueueUrl: { Value: !Ref Incoming }
