using System.Text;
using System.Text.Json.Nodes;
using Quorate.Cli.Tests.Kinds;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Amqp;

/// <summary>
/// The receipts and the message ids of SQS. No call returns the message of a receipt, so an identifier carries its
/// value, and names it for as long as the server accepts the receipt.
/// </summary>
internal sealed class AmqpIds : IdSample
{
    private const string Queue = "'QueueUrl':'http://127.0.0.1/000000000000/ids','VisibilityTimeout':3600";

    public override string[] Kinds => ["amqp"];

    public override async Task<string[]> WriteAsync(Func<string, KindConnection> to, string value)
    {
        await DemandAsync(to("amqp"), "CreateQueue", "'QueueName':'ids'");
        await DemandAsync(to("amqp"), "SendMessage", $"{Queue},'MessageBody':'{value}'");
        JsonNode received = await DemandAsync(to("amqp"), "ReceiveMessage", $"{Queue},'MaxNumberOfMessages':10");

        // An earlier attempt may have left its message too.
        JsonNode? message = received["Messages"]?.AsArray().LastOrDefault(one => $"{one!["Body"]}" == value);
        Assert.NotNull(message);
        return [$"{value} {message["ReceiptHandle"]}", $"{message["ReceiptHandle"]}", $"{message["MessageId"]}"];
    }

    public override async Task<string?> FindAsync(Func<string, KindConnection> to, string id)
    {
        string[] parts = id.Split(' ', 2);
        RawS3Response changed =
            await AskAsync(to("amqp"), "ChangeMessageVisibility", $"{Queue},'ReceiptHandle':'{parts[1]}'");
        if (changed.Status == 200) { return parts[0]; }
        Assert.Matches("ReceiptHandleIsInvalid|MessageNotInflight|InvalidParameterValue", changed.Text);
        return null;
    }

    private static Task<RawS3Response> AskAsync(KindConnection connection, string action, string fields) =>
        connection.CallAsync(
            "POST /", Encoding.UTF8.GetBytes($"{{{fields.Replace('\'', '"')}}}"), AmqpSample.Target(action));

    private static async Task<JsonNode> DemandAsync(KindConnection connection, string action, string fields)
    {
        RawS3Response response = await AskAsync(connection, action, fields);
        Assert.True(response.Status == 200, $"{action}: {response.Text}");
        return JsonNode.Parse(response.Body)!;
    }
}
