Transform: AWS::Serverless-2016-10-31
Resources:
  Accept:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: provided.al2023
      Architectures: [x86_64]   # arm64 if you build on Arm, as a container on an Arm laptop does
      Handler: bootstrap
      CodeUri: build/lambda
      Timeout: 30
      Events:
        Order: { Type: SQS, Properties: { Queue: !GetAtt Orders.Arn, FunctionResponseTypes: [ReportBatchItemFailures] } }
  Orders:
    Type: AWS::SQS::Queue
    Properties:
      VisibilityTimeout: 180
      RedrivePolicy: { deadLetterTargetArn: !GetAtt Dead.Arn, maxReceiveCount: 5 }
  Dead:
    Type: AWS::SQS::Queue
