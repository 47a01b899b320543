# The template that project.c reads.
Transform: AWS::Serverless-2016-10-31
Parameters:
  Stage: { Type: String }
Resources:
  Orders:
    Type: AWS::SQS::Queue
    Properties: { QueueName: !Sub "orders-${Stage}" }
  Worker:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.handler
      Runtime: python3.13
      Events:
        Order:
          Type: SQS
          Properties: { Queue: !GetAtt Orders.Arn }
