using Amazon.Runtime;
using Amazon.SimpleNotificationService;
using Amazon.SQS;
using Amazon.SQS.Model;

namespace Frameworks;

/// <summary>The AWS SDK, with the actions that MassTransit's SQS transport uses. It is not that transport.</summary>
public sealed class SnsJobs : BackgroundService, IFramework
{
    private AmazonSimpleNotificationServiceClient _sns = null!;
    private AmazonSQSClient _sqs = null!;
    private (string Topic, string Queue, string Subscription) _jobs;

    public void Configure(HostApplicationBuilder builder, Uri url)
    {
        var key = new BasicAWSCredentials("test", "test");
        _sns = new(key, new AmazonSimpleNotificationServiceConfig { ServiceURL = $"http://{url.Authority}" });
        _sqs = new(key, new AmazonSQSConfig { ServiceURL = $"http://{url.Authority}" });
        builder.Services.AddHostedService(_ => this);
    }

    public override async Task StartAsync(CancellationToken stop)
    {
        _jobs = await DeclareAsync("Frameworks-Job");
        await base.StartAsync(stop);
    }

    public Task PublishAsync(IHost host, Job job) => PublishAsync(_jobs.Topic, $"{job.Number}");

    // A temporary endpoint comes and goes.
    public async Task CheckAsync(IHost host)
    {
        (string topic, string queue, string subscription) = await DeclareAsync("MassTransit-Fault--Frameworks-Job--");
        Jobs.Demand(queue.Split('/')[^1], (await _sns.ListSubscriptionsByTopicAsync(topic)).Subscriptions.Single()
            .Endpoint.Split(':')[^1]);
        await PublishAsync(topic, "ü + \n");
        Message message = (await ReceiveAsync(queue, default)).Single();
        Jobs.Demand(("ü + \n", "text/plain"), (message.Body, message.MessageAttributes["Content-Type"].StringValue));
        await _sns.UnsubscribeAsync(subscription);
        await _sqs.DeleteQueueAsync(queue);
        await _sns.DeleteTopicAsync(topic);
    }

    protected override async Task ExecuteAsync(CancellationToken stop)
    {
        while (true)
        {
            foreach (Message message in await ReceiveAsync(_jobs.Queue, stop))
            {
                await Jobs.HandleAsync(new(int.Parse(message.Body)));
                await _sqs.DeleteMessageBatchAsync(_jobs.Queue, [new("0", message.ReceiptHandle)], stop);
            }
        }
    }

    private async Task<(string, string, string)> DeclareAsync(string name)
    {
        string topic = (await _sns.CreateTopicAsync(name)).TopicArn;
        Jobs.Demand(topic, (await _sns.FindTopicAsync(name)).TopicArn);
        Jobs.Demand(topic, (await _sns.GetTopicAttributesAsync(topic)).Attributes["TopicArn"]);
        string queue = (await _sqs.CreateQueueAsync(name)).QueueUrl;
        string subscription = await _sns.SubscribeQueueAsync(topic, _sqs, queue); // It also sets the queue's policy.
        await _sns.SetSubscriptionAttributesAsync(subscription, "RawMessageDelivery", "true");
        return (topic, queue, subscription);
    }

    private async Task PublishAsync(string topic, string text) => Jobs.Demand(1, (await _sns.PublishBatchAsync(new()
    {
        TopicArn = topic,
        PublishBatchRequestEntries =
        [
            new()
            {
                Id = "0",
                Message = text,
                MessageAttributes = { ["Content-Type"] = new() { DataType = "String", StringValue = "text/plain" } },
            },
        ],
    })).Successful.Count);

    private async Task<List<Message>> ReceiveAsync(string queue, CancellationToken stop)
    {
        var request = new ReceiveMessageRequest(queue)
        {
            WaitTimeSeconds = 3,
            VisibilityTimeout = 5,
            MaxNumberOfMessages = 10,
            MessageAttributeNames = ["All"],
        };
        return (await _sqs.ReceiveMessageAsync(request, stop)).Messages;
    }
}
