# tests/torture/documents.c applies this template, and then second.yaml to the same stack.
Transform: AWS::Serverless-2016-10-31
Parameters:
  Size: {Type: Number, Default: 1}
  Names: {Type: String, Default: none}
Resources:
  Dead: {Type: AWS::SQS::Queue}
  Queue:
    Type: AWS::SQS::Queue
    Properties:
      RedrivePolicy: {deadLetterTargetArn: !GetAtt Dead.Arn, maxReceiveCount: 3}
  Topic:
    Type: AWS::SNS::Topic
    Properties:
      DisplayName: news
      Subscription: [{Protocol: sqs, Endpoint: !GetAtt Queue.Arn}]
  Parameter:
    Type: AWS::SSM::Parameter
    Properties: {Name: colour, Type: String, Value: !Ref Names}
  Secret:
    Type: AWS::SecretsManager::Secret
    Properties:
      Name: login
      GenerateSecretString: {SecretStringTemplate: '{"user":"u"}', GenerateStringKey: password, PasswordLength: "8"}
  Layer:
    Type: AWS::Serverless::LayerVersion
    Properties: {ContentUri: code}
  Worker:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.12
      Handler: app.handler
      CodeUri: code
      Timeout: 5
      Layers: [!Ref Layer]
      AutoPublishAlias: live
      FunctionUrlConfig: {AuthType: NONE}
      Environment:
        Variables:
          COLOUR: "{{resolve:ssm:colour}}"
          PORT: "{{resolve:secretsmanager:login:SecretString:port}}"
      Events:
        Messages:
          Type: SQS
          Properties:
            Queue: !GetAtt Queue.Arn
            BatchSize: !Ref Size
            FilterCriteria: {Filters: [{Pattern: '{"bdy":["x"]}'}]}
        Get:
          Type: HttpApi
          Properties: {Path: /a, Method: get}
  Inline:
    Type: AWS::Serverless::Function
    Properties: {Runtime: python3.12, Handler: index.handler, InlineCode: "handler = print"}
Outputs:
  Api: {Value: !Sub "https://${ServerlessHttpApi}.execute-api.${AWS::Region}.amazonaws.com/a"}
