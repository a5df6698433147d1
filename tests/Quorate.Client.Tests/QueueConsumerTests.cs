using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf.WellKnownTypes;
using Quorate.Client.Calls;
using Xunit;

namespace Quorate.Client.Tests;

/// <summary>Slow and failing handlers, on a mock queue that hides messages for 30 s.</summary>
public sealed class QueueConsumerTests : IDisposable
{
    private readonly ScriptedTransport _servers = new();
    private readonly List<Exception> _errors = [];
    private readonly List<long?> _visibilities = [];
    private int _rejections;

    public void Dispose() => _servers.Dispose();

    [Theory]
    [InlineData("good", 1, null)]
    [InlineData("good", 40, 80L)]
    [InlineData("poison", 40, 80L)]
    [InlineData("good", 30_000, 43_200L)]
    public async Task A_stale_message_extends_the_visibility_timeout_and_never_shortens_it(
        string value, int seconds, long? expected)
    {
        await ConsumeAsync([value], deliveries: 3, TimeSpan.FromSeconds(seconds), isStale: true);

        Assert.Equal([null, expected], _visibilities);
        Assert.Equal(expected is not null, _errors.Exists(IsLoss));

        static bool IsLoss(Exception error) => error.Message.Contains("lost the message", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("poison", 1, 3, 1)]
    [InlineData("poison", 2, 2, 1)]
    [InlineData("poison", 9, 1, 1)]
    [InlineData("good", 9, 0, 0)]
    [InlineData("good", 10, 0, 0)]
    [InlineData("good", 11, 1, 1)]
    public async Task Earlier_deliveries_count_as_failures(string value, int deliveries, int failures, int rejections)
    {
        await ConsumeAsync([value], deliveries);

        Assert.Equal((failures, rejections), (_errors.Count, _rejections));
    }

    [Fact]
    public async Task Ten_dead_letters_in_a_row_end_the_consumer()
    {
        TooManyDeadLettersException failure = await Assert.ThrowsAsync<TooManyDeadLettersException>(
            () => ConsumeAsync(["poison", "good", .. Enumerable.Repeat("poison", 11)], deliveries: 3));

        Assert.Equal(11, _rejections);
        Assert.EndsWith("It is poison.", failure.Message, StringComparison.Ordinal);
    }

    // The mock stops the consumer when it has no further message.
    private async Task ConsumeAsync(string[] values, int deliveries, TimeSpan work = default, bool isStale = false)
    {
        using var stop = new CancellationTokenSource();
        var waiting = new Queue<string>(values);
        _servers.OnCall = async (asked, _) =>
        {
            (int status, string body) = (409, "{'failed':[{'part':0,'operation':0}]}");
            if (asked.Path == "/v1/messages/receive")
            {
                _visibilities.Add((long?)JsonNode.Parse(((BytesValue)asked.Request).Value.Span)!["visibilitySeconds"]);
                if (!waiting.TryDequeue(out string? value)) { await stop.CancelAsync(); }
                string message = value is null ? "" : $"{{'receipt':'r','value':'{value}','deliveries':{deliveries},"
                    + "'visibilitySeconds':30,'acknowledge':{'if':[],'then':[['ack','r']]}}";
                (status, body) = (200, $"{{'cursor':'','messages':[{message}]}}");
            }
            else if (!isStale) { (status, body) = (200, "{'committed':true,'deadLetters':'dead'}"); }

            byte[] answer = Encoding.UTF8.GetBytes(body.Replace('\'', '"'));
            return TransactionRpc.AnswerOf(status, answer, isTransaction: false);
        };
        using QuorateClient client = _servers.Client();
        await client.ConsumeAsync(
            MessageSource.Queue("amqp", "q"),
            async (message, _) =>
            {
                _servers.Time.Advance(work);
                if (message.Text == "poison") { throw new FormatException("It is poison."); }
            },
            new()
            {
                MaxAttempts = 3,
                RetryDelay = TimeSpan.FromMilliseconds(1),
                OnError = (error, _) => _errors.Add(error),
                OnDeadLetter = (_, _) => _rejections++,
            },
            stop.Token);
    }
}
