using Amazon.Runtime;
using Amazon.SQS;
using Amazon.SQS.Model;
using Xunit;

namespace Quorate.Conformance.Tests.Amqp;

/// <summary>Three members with a port for queues each.</summary>
public sealed class SqsCluster() : SignedCluster("amqp", "sqs")
{
    public static AmazonSQSClient Connect(int port, string key = KeyId, string secret = Secret)
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        return new(
            new BasicAWSCredentials(key, secret),
            new AmazonSQSConfig { ServiceURL = $"http://127.0.0.1:{port}" });
    }

    public static async Task<List<Message>> ReceiveAsync(AmazonSQSClient client, string url, string? attempt = null)
    {
        var request = new ReceiveMessageRequest(url)
        {
            WaitTimeSeconds = 20,
            MaxNumberOfMessages = 10,
            MessageAttributeNames = ["All"],
            ReceiveRequestAttemptId = attempt,
        };
        return (await client.ReceiveMessageAsync(request, TestContext.Current.CancellationToken)).Messages ?? [];
    }
}
