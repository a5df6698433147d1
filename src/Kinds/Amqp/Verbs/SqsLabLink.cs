using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Checking.Live;
using Quorate.Lab.Load;

namespace Quorate.Amqp.Verbs;

/// <summary>The lab's load for SQS and SNS. Each set of keys is a topic with one subscribed queue.</summary>
internal sealed class SqsLabLink(int port, LoadNames names) : SignedLabLink(port, "sqs")
{
    private const string Account = "000000000000";

    /// <summary>Its entry in the lab's table.</summary>
    public static LoadType Load { get; } = LoadType.OfProtocol(
        "sqs", "SQS with SNS", AmqpKind.Machine.Name,
        "Clients publish to an SNS topic and receive from its SQS queue, and the lab checks that no message is lost "
        + "and that repeated deliveries are marked.",
        LoadModel.Queue, static (port, names, _) => new SqsLabLink(port, names)) with
    {
        Usual = (8, 25),
    };

    /// <inheritdoc/>
    public override void Create(int set)
    {
        Call("POST", "/", $$"""{"QueueName":"{{names.Of(set)}}"}""", "AmazonSQS.CreateQueue");
        CallSns($"CreateTopic&Name={names.Of(set)}");
        CallSns($"Subscribe&TopicArn={ArnOf("sns", set)}&Protocol=sqs&Endpoint={ArnOf("sqs", set)}"
            + "&Attributes.entry.1.key=RawMessageDelivery&Attributes.entry.1.value=true");
    }

    /// <inheritdoc/>
    public override LoadResponse Send(LoadRequest request)
    {
        if (request.Kind == LoadKind.Write)
        {
            CallSns($"Publish&TopicArn={ArnOf("sns", request.Set)}&Message={LoadNames.Text(request.Value)}");
            return new(LoadOutcome.Ok);
        }

        const string Count = "ApproximateReceiveCount";
        string body = CallSqs("ReceiveMessage", request.Set, $""","MessageSystemAttributeNames":["{Count}"]""")!;
        if (JsonNode.Parse(body)!["Messages"] is not JsonArray { Count: 1 } messages) { return new(LoadOutcome.Ok); }
        JsonNode message = messages[0]!;
        try
        {
            CallSqs("DeleteMessage", request.Set, $""","ReceiptHandle":{message["ReceiptHandle"]!.ToJsonString()}""");
        }
        catch (LoadRefusedException)
        {
            // The message has been delivered all the same, and will be delivered again.
        }

        return new(LoadOutcome.Ok, LoadNames.ValueOf((string?)message["Body"]))
        {
            IsRedelivered = (string?)message["Attributes"]![Count] != "1",
        };
    }

    /// <inheritdoc/>
    public override void Delete(int set)
    {
        CallSns($"DeleteTopic&TopicArn={ArnOf("sns", set)}");
        CallSqs("DeleteQueue", set, "", expected: "QueueDoesNotExist");
    }

    /// <inheritdoc/>
    protected override bool IsRefusal(int status) => status < 500;

    private string ArnOf(string service, int set) => $"arn:aws:{service}:{Region}:{Account}:{names.Of(set)}";

    private void CallSns(string action) => Call("POST", "/", $"Version=2010-03-31&Action={action}");

    private string? CallSqs(string operation, int set, string fields, string? expected = null) => Call(
        "POST", "/", $$"""{"QueueUrl":"http://127.0.0.1/{{Account}}/{{names.Of(set)}}"{{fields}} }""",
        $"AmazonSQS.{operation}", expected);
}
