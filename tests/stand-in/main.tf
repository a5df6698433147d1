# The resources of OpenTofu in StandInTests. The provider has no settings but the variables of its environment.
resource "aws_s3_bucket" "files" {
  bucket = "tofu"
  tags   = { team = "shop" }
}

resource "aws_dynamodb_table" "orders" {
  name             = "tofu"
  billing_mode     = "PAY_PER_REQUEST"
  hash_key         = "id"
  stream_enabled   = true
  stream_view_type = "NEW_IMAGE"
  tags             = { team = "shop" }

  attribute {
    name = "id"
    type = "S"
  }

  ttl {
    attribute_name = "expires"
    enabled        = true
  }
}

resource "aws_sns_topic" "events" {
  name = "tofu"
  tags = { team = "shop" }
}

resource "aws_sqs_queue" "jobs" {
  name                       = "tofu"
  visibility_timeout_seconds = 60
  tags                       = { team = "shop" }

  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { Service = "sns.amazonaws.com" }
      Action    = "sqs:SendMessage"
      Condition = { ArnEquals = { "aws:SourceArn" = aws_sns_topic.events.arn } }
    }]
  })
}

resource "aws_sns_topic_subscription" "jobs" {
  topic_arn            = aws_sns_topic.events.arn
  protocol             = "sqs"
  endpoint             = aws_sqs_queue.jobs.arn
  raw_message_delivery = true
  filter_policy        = jsonencode({ type = ["order"] })
}
