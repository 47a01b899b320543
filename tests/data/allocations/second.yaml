# first.yaml with resources and properties removed and changed.
Transform: AWS::Serverless-2016-10-31
Parameters:
  Size: {Type: Number, Default: 1}
  Names: {Type: String, Default: none}
Resources:
  Queue: {Type: AWS::SQS::Queue}
  Worker:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.12
      Handler: app.handler
      CodeUri: code
      AutoPublishAlias: live
      Events:
        Messages:
          Type: SQS
          Properties: {Queue: !GetAtt Queue.Arn}
