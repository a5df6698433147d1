using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Amqp.Tests.Sqs;

/// <summary>The attributes that tools such as Terraform set and read back. The samples use ' for ".</summary>
public sealed class SqsAttributeTests : IDisposable
{
    private const string Arn = "arn:aws:sqs:eu-west-3:123456789012:other";

    private readonly TestDoor _door = new();

    public void Dispose() => _door.Dispose();

    [Theory]
    [InlineData("RedrivePolicy", "{'deadLetterTargetArn':'" + Arn + "','maxReceiveCount':3}")]
    [InlineData("RedriveAllowPolicy", "{'redrivePermission':'byQueue','sourceQueueArns':['" + Arn + "']}")]
    public void A_policy_keeps_its_ARNs(string name, string policy)
    {
        Call("CreateQueue", "{'QueueName':'other'}");
        Assert.Equal(200, Create(name, policy));
        Assert.Equal(200, Create(name, policy.Replace("eu-west-3", "us-east-1", StringComparison.Ordinal)));
        Assert.Equal(policy, Get(name));
    }

    [Fact]
    public void Managed_encryption_is_accepted_and_reported_only_in_a_cluster_that_encrypts()
    {
        const string Name = "SqsManagedSseEnabled";
        Assert.Equal(400, Create(Name, "true"));
        _door.RequiresEncryption = true;
        Assert.Equal(400, Create("KmsMasterKeyId", "alias/aws/sqs"));
        Assert.Equal((200, "true"), (Create(Name, "true"), Get(Name)));
        _door.RequiresEncryption = false;
        Assert.Equal("false", Get(Name));
    }

    [Fact]
    public void Managed_encryption_is_the_default_in_a_cluster_that_encrypts()
    {
        const string Name = "SqsManagedSseEnabled";
        _door.RequiresEncryption = true;
        Create("DelaySeconds", "0");
        Assert.Equal(("true", 200), (Get(Name), Create(Name, "true")));
        Call("SetQueueAttributes", $"{{'QueueUrl':'q','Attributes':{{'{Name}':'false'}}}}");
        Assert.Equal(("false", 400), (Get(Name), Create(Name, "true")));
    }

    private int Create(string name, string value) => Call(
        "CreateQueue",
        $"{{'QueueName':'q','Attributes':{{'{name}':'{value.Replace("'", "\\'", StringComparison.Ordinal)}'}}}}")
        .Status;

    private string Get(string name) =>
        Call("GetQueueAttributes", "{'QueueUrl':'q','AttributeNames':['All']}").Body!["Attributes"]![name]!.ToString()
            .Replace('"', '\'');

    private (int Status, JsonNode? Body) Call(string action, string body) => HttpCall.Send(
        _door, "POST /", body, $"Content-Type: application/x-amz-json-1.0\r\nX-Amz-Target: AmazonSQS.{action}\r\n");
}
