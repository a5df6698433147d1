using System.Text;
using System.Text.Json.Nodes;
using System.Xml.Linq;
using Quorate.Amqp.Machine;
using Xunit;

namespace Quorate.Amqp.Tests.Sqs;

/// <summary>The codes, texts and fields that Amazon SQS and SNS are known to return. Samples use ' for ".</summary>
public sealed class AmazonAnswerTests : IDisposable
{
    private const string Queue = "arn:aws:sqs:us-east-1:000000000000:", Topic = "arn:aws:sns:us-east-1:000000000000:t";
    private const string Publish = $"Publish&TopicArn={Topic}&Message=m";
    private const string Subscribe = $"Subscribe&TopicArn={Topic}&Protocol=sqs&Endpoint={Queue}q";
    private const string Entry = "&PublishBatchRequestEntries.member.1.";
    private const string Batch = $"PublishBatch&TopicArn={Topic}{Entry}Message=m{Entry}Id=";
    private const string Field = "MessageAttributes.entry.1.";
    private const string Json = "Accept: application/json\r\n";
    private const string Signed = "X-Amz-Credential=test/20270115/us-east-1/sqs/aws4_request";

    private readonly TestDoor _door = new();

    public AmazonAnswerTests()
    {
        Call("CreateQueue&QueueName=dead");
        Call("CreateQueue&QueueName=q&Attribute.1.Name=RedrivePolicy"
            + $"&Attribute.1.Value={{'deadLetterTargetArn':'{Queue}dead','maxReceiveCount':1}}");
        Call("CreateQueue&QueueName=q.fifo&Attribute.1.Name=FifoQueue&Attribute.1.Value=true");
        Call("CreateTopic&Name=t");
        Call("CreateTopic&Name=t.fifo&Attributes.entry.1.key=FifoTopic&Attributes.entry.1.value=true");
    }

    public void Dispose() => _door.Dispose();

    [Theory]
    [InlineData("CreateQueue", "'QueueName':'n','Attributes':{'FifoQueue':'false'}", "400 InvalidAttributeName")]
    [InlineData("SetQueueAttributes", "'QueueUrl':'q','Attributes':{'FifoQueue':'true'}", "400 InvalidAttributeName")]
    [InlineData("CreateQueue", "'QueueName':'n','Attributes':{'DeduplicationScope':'queue'}", "only when FifoQueue is")]
    [InlineData("ReceiveMessage", "'QueueUrl':'q','WaitTimeSeconds':21", "Reason: Must be >= 0 and <= 20, if")]
    [InlineData("SendMessage", "'QueueUrl':'q.fifo','MessageBody':'m'", "400 MissingRequiredParameterException")]
    [InlineData(
        "SendMessageBatch", "'QueueUrl':'q.fifo','Entries':[{'Id':'1','MessageBody':'m'}]",
        "400 InvalidParameterValueException The request must contain the parameter MessageGroupId.")]
    [InlineData("SendMessageBatch", "'QueueUrl':'q','Entries':[{'Id':'1','MessageBody':'m'}]", "200 Successful.")]
    [InlineData(
        "SendMessage", "'QueueUrl':'q','MessageBody':'m','MessageAttributes':{'a':{'DataType':'String'}}",
        "Message (user) attribute 'a' must contain a non-empty value of type 'String'.")]
    [InlineData("StartMessageMoveTask", $"'SourceArn':'{Queue}q'", "must be configured as a Dead Letter Queue.")]
    [InlineData(
        "StartMessageMoveTask", $"'SourceArn':'{Queue}dead','DestinationArn':'{Queue}none'",
        "404 ResourceNotFoundException The resource that you specified for the DestinationArn parameter")]
    [InlineData("CancelMessageMoveTask", "'TaskHandle':'foobared'", "Value for parameter TaskHandle is invalid.")]
    [InlineData("CancelMessageMoveTask", "'TaskHandle':'1-dead'", "404 ResourceNotFoundException Task does not exist.")]
    [InlineData("CancelMessageMoveTask", "'TaskHandle':'1-none'", "specified for the SourceArn parameter")]
    public void SQS_answers_in_JSON(string action, string fields, string expected)
    {
        (int status, JsonNode? body) = HttpCall.Send(
            _door, "POST /", $"{{{fields}}}", $"X-Amz-Target: AmazonSQS.{action}\r\n");
        string answer = status == 200
            ? $"{string.Join(' ', body!.AsObject().Select(static one => one.Key))}."
            : $"{body!["__type"]!.ToString().Split('#')[1]} {body["message"]}";
        Assert.Contains(expected, $"{status} {answer}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData($"/000000000000/q?Action=ReceiveMessage&{Signed}", "", 200, "<ReceiveMessageResult/>")]
    [InlineData($"/000000000000/n?Action=PurgeQueue&{Signed}", "", 400, "does not exist for this wsdl version.")]
    [InlineData($"/000000000000/q?Action=ListQueues&{Signed}", "", 400, "ListQueues is not valid for this endpoint.")]
    [InlineData($"/000000000000/q?{Signed}", "", 404, "<UnknownOperationException/>")]
    [InlineData($"/?Action=ListQueues&{Signed}", "User-Agent: Mozilla/5.0\r\n", 400, "not a browser")]
    [InlineData($"/?Action=ListQueues&{Signed}", "Sec-Fetch-Site: cross-site\r\n", 400, "not a browser")]
    [InlineData("/?Action=ListQueues", "", 400, "with a signed GET")]
    [InlineData(
        $"/?Action={Publish}&X-Amz-Credential=test/20270115/eu-west-1/sns/aws4_request", "", 400,
        "<Message>Invalid parameter: TopicArn</Message></Error>")]
    [InlineData("/SimpleNotificationService-unsigned.pem", "", 404, "Quorate does not sign SNS messages")]
    [InlineData(
        $"/?Action=ListQueues&{Signed}", Json, 200, """{"ListQueuesResponse":{"ListQueuesResult":{"queueUrls":["h""")]
    [InlineData($"/?Action=PurgeQueue&{Signed}", Json, 400, """{"Error":{"Type":"Sender","Code":"MissingParameter",""")]
    [InlineData($"/?Action=ListTopics&{Signed}", Json, 200, "<ListTopicsResult>")]
    public void A_presigned_URL_works_outside_browsers(string url, string headers, int status, string expected)
    {
        (int Status, string Body) answer = HttpCall.SendText(_door, $"GET {url}", "", headers);
        Assert.Contains(expected, answer.Body, StringComparison.Ordinal);
        Assert.Equal(status, answer.Status);
    }

    [Theory]
    [InlineData("CreateTopic&Name=", "Topic Name")]
    [InlineData("CreateTopic&Name=%C3%A4", "Topic Name")]
    [InlineData("CreateTopic&Name=n.fifo", "Topic Name")]
    [InlineData("CreateTopic&Name=n&Tags.member.1.Key=k&Tags.member.2.Key=k", "Duplicated keys are not allowed.")]
    [InlineData($"SetTopicAttributes&TopicArn={Topic}&AttributeName=FifoTopic&AttributeValue=false", "AttributeName")]
    [InlineData($"SetTopicAttributes&TopicArn={Topic}&AttributeName=Other", "AttributeName")]
    [InlineData("Publish&Message=m&TopicArn=a:b", "TopicArn Reason: An ARN must have at least 6 elements, not 2")]
    [InlineData($"{Publish}&Subject=", "Subject")]
    [InlineData($"{Publish}&MessageStructure=json", "Message Structure - JSON message body failed to parse")]
    [InlineData(
        $"{Publish}&MessageDeduplicationId=d",
        "MessageDeduplicationId Reason: The request includes MessageDeduplicationId parameter that is not valid for "
        + "this topic type")]
    [InlineData($"Publish&TopicArn={Topic}.fifo&Message=m", "The MessageGroupId parameter is required for FIFO topics")]
    [InlineData(
        $"Publish&TopicArn={Topic}.fifo&Message=m&MessageGroupId=g",
        "The topic should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly")]
    [InlineData($"Subscribe&TopicArn={Topic}&Protocol=x", "Amazon SNS does not support this protocol string: x")]
    [InlineData($"Subscribe&TopicArn={Topic}&Protocol=sqs&Endpoint=q", "SQS endpoint ARN")]
    [InlineData(
        $"{Subscribe}.fifo",
        "Invalid parameter: Endpoint Reason: FIFO SQS Queues can not be subscribed to standard SNS topics")]
    [InlineData($"Unsubscribe&SubscriptionArn={Topic}", "SubscriptionId")]
    [InlineData("Unsubscribe", "SubscriptionArn Reason: no value for required parameter")]
    public void SNS_names_an_invalid_parameter(string form, string expected) =>
        Assert.Equal($"InvalidParameter Invalid parameter: {expected}", Call(form));

    [Theory]
    [InlineData($"Subscribe&TopicArn={Topic}2&Protocol=sqs&Endpoint=q", "NotFound Topic does not exist")]
    [InlineData(
        $"GetSubscriptionAttributes&SubscriptionArn={Topic}2:00000000-0000-4000-8000-000000000001",
        "NotFound Subscription does not exist")]
    [InlineData($"{Batch}a.b", "InvalidBatchEntryId The Id of a batch entry in the batch request contains an imperm")]
    [InlineData($"{Batch}1{Entry}{Field}Name=a", "ValidationError 1 validation error detected: Value null at 'publish")]
    [InlineData($"Publish&TopicArn={Topic}&MessageStructure=json&Message={{'default':'a','default':'b'}}", "200")]
    public void SNS_answers(string form, string expected) =>
        Assert.StartsWith(expected, Call(form), StringComparison.Ordinal);

    [Theory]
    [InlineData("a", "String", "StringValue=", "must contain non-empty message attribute value for")]
    [InlineData("a", "Number", "BinaryValue=MQ==", "with type 'Number' must use field 'String'.")]
    [InlineData("a", "String.", "StringValue=v", "has an invalid message attribute type")]
    [InlineData("a^", "String", "StringValue=v", "Invalid non-alphanumeric character '#x5E' was found")]
    [InlineData(".a", "String", "StringValue=v", "name starting with character '.'")]
    [InlineData("a.", "String", "StringValue=v", "name ending with character '.'")]
    [InlineData("a..b", "String", "StringValue=v", "can not have successive '.' character.")]
    public void An_invalid_attribute_fails_a_whole_batch_of_SNS(string name, string type, string value, string expected)
    {
        const string One = Entry + Field;
        string answer = Call($"{Batch}1{One}Name={name}{One}Value.DataType={type}{One}Value.{value}");
        Assert.StartsWith("ParameterValueInvalid", answer, StringComparison.Ordinal);
        Assert.Contains(expected, answer, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("RawMessageDelivery", "x", "Invalid value [x]. Must be true or false.")]
    [InlineData("FilterPolicyScope", "x", "Invalid value [x]. Please use either MessageBody or MessageAttributes")]
    [InlineData("RedrivePolicy", "{x}", "failed to parse JSON.")]
    [InlineData("RedrivePolicy", "{'deadLetterTargetArn':'x'}", "deadLetterTargetArn is an invalid arn")]
    [InlineData(
        "RedrivePolicy", $"{{'deadLetterTargetArn':'{Queue}dead'}}",
        "must use a FIFO queue as DLQ for a FIFO Subscription to a FIFO Topic.")]
    [InlineData("FilterPolicy", "{x}", "failed to parse JSON.")]
    [InlineData("FilterPolicy", "{'k':[]}", "Empty arrays are not allowed")]
    [InlineData("FilterPolicy", "{'k':[{'suffix':1}]}", "suffix match pattern must be a string")]
    [InlineData("FilterPolicy", "{'k':[{'cidr':'x/8'}]}", "Nonstandard IP address: x")]
    [InlineData("FilterPolicy", "{'k':[{'numeric':['=','0']}]}", "Value of equals must be numeric")]
    [InlineData("FilterPolicy", "{'k':[{'numeric':['>',3,'<',1]}]}", "Bottom must be less than top")]
    [InlineData("FilterPolicy", "{'k':[{'anything-but':{'exists':true}}]}", "Unsupported anything-but pattern: exists")]
    public void SNS_explains_an_invalid_attribute_of_a_subscription(string name, string value, string expected)
    {
        const string Fifo = $"Subscribe&TopicArn={Topic}.fifo&Protocol=sqs&Endpoint={Queue}q.fifo";
        Assert.Equal(
            $"InvalidParameter Invalid parameter: Attributes Reason: {name}: {expected}",
            Call($"{Fifo}&Attributes.entry.1.key={name}&Attributes.entry.1.value={value}"));
        string set = $"SetSubscriptionAttributes&SubscriptionArn={Call(Fifo, "SubscriptionArn")}";
        Assert.Equal(
            $"InvalidParameter Invalid parameter: {name}: {expected}",
            Call($"{set}&AttributeName={name}&AttributeValue={value}"));
    }

    [Theory]
    [InlineData("", "Signature SignatureVersion SigningCertURL", true)]
    [InlineData(".fifo", "", false)]
    public void Each_queue_gets_the_link_of_its_subscription(string suffix, string signature, bool hasGroup)
    {
        string[] queues = ["dead", "q"];
        string[] arns = Array.ConvertAll(queues, queue =>
            Call($"Subscribe&TopicArn={Topic}{suffix}&Protocol=sqs&Endpoint={Queue}{queue}", "SubscriptionArn"));
        Call($"Publish&TopicArn={Topic}{suffix}&Message=m&MessageGroupId=g"
            + (hasGroup ? "" : "&MessageDeduplicationId=d"));
        Assert.Single(QueueQueries.AllBodies(_door.Queues.Store));
        foreach ((string queue, string arn) in queues.Zip(arns))
        {
            string receive = $"ReceiveMessage&QueueUrl={queue}&AttributeName.1=MessageGroupId";
            string[] parts = Call(receive, "Body", "Value").Split(' ');
            JsonObject envelope = JsonNode.Parse(parts[0])!.AsObject();
            Assert.EndsWith($"/?Action=Unsubscribe&SubscriptionArn={arn}", (string?)envelope["UnsubscribeURL"]);
            IEnumerable<string> keys = envelope.Select(static one => one.Key).Order(StringComparer.Ordinal);
            Assert.Equal(signature, string.Join(' ', keys.Where(static key => key is ['S', 'i', ..])));
            Assert.Equal(hasGroup, parts is [_, "g"]);
        }
    }

    [Fact]
    public void A_form_gets_JSON_if_it_asks_for_it()
    {
        Call("SendMessage&QueueUrl=q&MessageBody=m&MessageAttribute.1.Name=a"
            + "&MessageAttribute.1.Value.DataType=String&MessageAttribute.1.Value.StringValue=v");
        const string Form = "Action=ReceiveMessage&QueueUrl=q&AttributeName.1=SenderId&MessageAttributeName.1=All";
        JsonNode response = JsonNode.Parse(HttpCall.SendText(_door, "POST /", Form, Json).Body)!;
        JsonNode message = response["ReceiveMessageResponse"]!["ReceiveMessageResult"]!["messages"]![0]!;
        Assert.Equal(
            "m SenderId v",
            $"{message["Body"]} {message["Attributes"]![0]!["Name"]} "
            + message["MessageAttributes"]![0]!["Value"]!["StringValue"]);
    }

    [Theory]
    [InlineData("t", "eu-west-1", 400)]
    [InlineData("t", "local", 200)]
    [InlineData("old", "eu-west-1", 200)]
    public void A_stored_topic_and_a_client_with_its_own_region_are_exempt_from_the_check_of_regions(
        string topic, string region, int status)
    {
        _door.Queues.Run(static batch => batch.CreateTopic("old", SqsAttributes.Table(("FifoTopic", ""))));
        Assert.Equal("200", Call("CreateTopic&Name=old"));
        string url = $"/?Action=Publish&Message=m&TopicArn={Topic[..^1]}{topic}"
            + $"&X-Amz-Credential=test/20270115/{region}/sns/aws4_request";
        Assert.Equal(status, HttpCall.SendText(_door, $"GET {url}", "").Status);
        Assert.DoesNotContain(SnsTopic.Regional, Call($"GetTopicAttributes&TopicArn={Topic}", "key"));
    }

    [Fact]
    public void Topics_and_subscriptions_have_the_attributes_of_Amazon()
    {
        string arn = Call(Subscribe, "SubscriptionArn");
        Assert.Contains(
            "SubscriptionPrincipal arn:aws:iam::000000000000:user/anonymous",
            Call($"GetSubscriptionAttributes&SubscriptionArn={arn}", "key", "value"), StringComparison.Ordinal);
        Assert.Contains(
            "EffectiveDeliveryPolicy {", Call($"GetTopicAttributes&TopicArn={Topic}", "key", "value"),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("attr.1øßä", 1, true)]
    [InlineData("ä", 128, true)]
    [InlineData("ä", 129, false)]
    [InlineData("§", 1, false)]
    public void The_name_of_a_message_attribute_can_have_any_letters(string part, int count, bool isValid)
    {
        string name = string.Concat(Enumerable.Repeat(part, count));
        Call($"SendMessage&QueueUrl=q&MessageBody=m&MessageAttribute.1.Name={Uri.EscapeDataString(name)}"
            + "&MessageAttribute.1.Value.DataType=String&MessageAttribute.1.Value.StringValue=v");
        Assert.Equal(isValid ? name : "", Call("ReceiveMessage&QueueUrl=q&MessageAttributeName.1=All", "Name"));
    }

    [Fact]
    public void A_dead_letter_moves_at_once_and_keeps_its_receive_count_until_a_task_moves_it_back()
    {
        const string Count = "&AttributeName.1=ApproximateReceiveCount&VisibilityTimeout=0";
        Call("SendMessage&QueueUrl=q&MessageBody=m");
        Assert.Equal("1", Call($"ReceiveMessage&QueueUrl=q{Count}", "Value"));
        Assert.Equal("2", Call($"ReceiveMessage&QueueUrl=dead{Count}", "Value"));

        Call("SendMessage&QueueUrl=dead&MessageBody=stays");
        const string Start = $"StartMessageMoveTask&SourceArn={Queue}dead&MaxNumberOfMessagesPerSecond=1";
        string handle = Call(Start, "TaskHandle");
        Assert.Contains($"{Queue}dead", Encoding.UTF8.GetString(Convert.FromBase64String(handle)));
        Assert.StartsWith("InvalidParameterValue There is already a task running.", Call(Start));
        Assert.Equal("200", Call($"CancelMessageMoveTask&TaskHandle={Uri.EscapeDataString(handle)}"));
        Assert.Equal("1", Call($"ReceiveMessage&QueueUrl=q{Count}", "Value"));
    }

    [Theory]
    [InlineData("q.fifo", "&MessageGroupId=g&MessageDeduplicationId=d", "The receipt handle has expired.")]
    [InlineData("dead", "", "Message does not exist or is not available for visibility timeout change.")]
    public void A_receipt_that_no_longer_works_is_an_invalid_value(string queue, string ids, string reason)
    {
        Call($"SendMessage&QueueUrl={queue}&MessageBody=m{ids}");
        string receipt = Call($"ReceiveMessage&QueueUrl={queue}&VisibilityTimeout=0", "ReceiptHandle");
        Call($"DeleteMessage&QueueUrl={queue}&ReceiptHandle={receipt}");
        Assert.Equal(
            $"InvalidParameterValue Value {receipt} for parameter ReceiptHandle is invalid. Reason: {reason}",
            Call($"ChangeMessageVisibility&QueueUrl={queue}&ReceiptHandle={receipt}&VisibilityTimeout=1"));
    }

    // Returns the texts of some elements, or else the code and the text of an error.
    private string Call(string form, params string[] elements)
    {
        (int status, string xml) = HttpCall.SendText(_door, "POST /", $"Action={form}");
        if (status != 200) { elements = ["Code", "Message"]; }
        return elements is [] ? "200" : string.Join(' ', XDocument.Parse(xml).Descendants()
            .Where(one => elements.Contains(one.Name.LocalName)).Select(static one => one.Value));
    }
}
