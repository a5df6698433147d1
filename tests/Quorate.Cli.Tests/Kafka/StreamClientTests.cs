using System.Buffers.Binary;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Verbs;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Kafka;

/// <summary>What the verbs of <c>stream</c> do when a server hangs up, dies, or is none of Kafka's kind.</summary>
public sealed class StreamClientTests : IDisposable
{
    private const short Question = 3; // Any: these servers answer with a number.

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public StreamClientTests() => _listener.Start();

    public void Dispose() => _listener.Dispose();

    // Goal: a consumer that was connected survives that its server dies at any moment, also while it connects again.
    [Fact]
    public async Task Who_was_connected_asks_again_until_there_is_an_answer()
    {
        using StreamClient client = Client(Eventually.Deadline);
        Task serving = ServeAsync(
            async connection =>
            {
                await AnswerAsync(connection, null);
                await AnswerAsync(connection, 1);
            },
            static _ => Task.CompletedTask,
            static async connection => await ReadAsync(connection),
            async connection =>
            {
                await AnswerAsync(connection, null);
                await AnswerAsync(connection, 2);
            });
        Assert.Equal(1, await AskAsync(client));
        Assert.Equal(2, await AskAsync(client));
        await serving;
    }

    [Fact]
    public async Task A_topic_creation_without_a_response_is_not_sent_again()
    {
        using StreamClient client = Client(Eventually.Deadline);
        Task serving = ServeAsync(static async connection =>
        {
            await AnswerAsync(connection, null);
            var metadata = new WireWriter();
            metadata.Begin();
            metadata.Int32(await ReadAsync(connection));
            metadata.Int32(0);
            metadata.Count(0);
            metadata.String("cluster");
            metadata.End();
            await connection.WriteAsync(metadata.Bytes.WrittenMemory);
            await ReadAsync(connection);
        });
        CliException failure = await Assert.ThrowsAsync<CliException>(
            () => client.CreateTopicAsync("orders", null, [], TestContext.Current.CancellationToken));
        await serving;
        Assert.Equal(ExitCode.OutcomeUnknown, failure.Code);
    }

    [Theory]
    [InlineData("", "closed the connection immediately")]
    [InlineData("HTTP/1.1 400 Bad Request\r\n\r\n", "does not speak the Kafka protocol")]
    public async Task A_port_of_another_protocol_is_named(string answer, string expected)
    {
        using StreamClient client = Client(Eventually.Deadline);
        Task serving = ServeAsync(async connection =>
        {
            if (answer.Length == 0) { return; } // Without having read anything, which resets the connection.
            await ReadAsync(connection);
            await connection.WriteAsync(System.Text.Encoding.ASCII.GetBytes(answer));
        });
        CliException refusal = await Assert.ThrowsAsync<CliException>(() => AskAsync(client));
        await serving;
        Assert.Equal(ExitCode.CannotConnect, refusal.Code);
        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);
        Assert.Contains(StreamLink.RightPort, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_port_that_says_nothing_is_named()
    {
        using StreamClient client = Client(TimeSpan.FromMilliseconds(200));
        CliException refusal = await Assert.ThrowsAsync<CliException>(() => AskAsync(client));
        Assert.Equal(ExitCode.CannotConnect, refusal.Code);
        Assert.Contains(StreamLink.RightPort, refusal.Message, StringComparison.Ordinal);
    }

    private StreamClient Client(TimeSpan patience)
    {
        string address = $"{_listener.LocalEndpoint}";
        Assert.True(AddressText.TryParse("", address, new(KafkaDoorKind.Scheme), out ServerUrl? url, out _));
        return new StreamClient([url], new SslClientAuthenticationOptions(), user: null, patience);
    }

    private static Task<int> AskAsync(StreamClient client) => client.AskAsync(Question, 1, static _ => { }, static answer => answer.Int32(), TestContext.Current.CancellationToken);

    // One connection after the other; each ends behind what is done with it.
    private async Task ServeAsync(params Func<NetworkStream, Task>[] connections)
    {
        foreach (Func<NetworkStream, Task> serve in connections)
        {
            using TcpClient connection = await _listener.AcceptTcpClientAsync(TestContext.Current.CancellationToken);
            await serve(connection.GetStream());
        }
    }

    // A number; null: the versions that are served, of which there are none.
    private static async Task AnswerAsync(NetworkStream connection, int? number)
    {
        int correlation = await ReadAsync(connection);
        var answer = new WireWriter();
        answer.Begin();
        answer.Int32(correlation);
        if (number is { } told) { answer.Int32(told); }
        else
        {
            answer.Int16(0);
            answer.Count(0);
        }

        answer.End();
        await connection.WriteAsync(answer.Bytes.WrittenMemory);
    }

    private static async Task<int> ReadAsync(NetworkStream connection)
    {
        byte[] length = new byte[4];
        await connection.ReadExactlyAsync(length);
        byte[] request = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        await connection.ReadExactlyAsync(request);
        return BinaryPrimitives.ReadInt32BigEndian(request.AsSpan(4));
    }
}
