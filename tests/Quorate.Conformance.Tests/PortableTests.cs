using System.Text;
using System.Text.Json.Nodes;
using Quorate.Conformance.Tests.Redis;
using RabbitMQ.Client;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary><c>dev</c> without what only Linux has, which is the code that macOS and Windows run.</summary>
[Trait("Category", "Long")]
[Collection("dev")]
public sealed class PortableTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Every_protocol_keeps_its_data_and_accepts_writes_after_the_leader_is_killed()
    {
        await using var dev = new DevPage { IsPortable = true };
        await dev.InitializeAsync();
        string ports = await File.ReadAllTextAsync(Path.Combine(dev.DataDirectory, "dev.json"), Stop);
        Member[] members = [.. JsonNode.Parse(ports)!.AsArray().Select(static one => new Member(one!))];
        HttpWriter objects = HttpWriter.OfObjects("s3", members[0]["s3"]);
        HttpWriter items = HttpWriter.OfItems("dynamodb", members[0]["dynamodb"]);
        await Task.WhenAll(members[0].WriteAsync("before"), objects.WriteOnceAsync(), items.WriteOnceAsync());

        // These threads serve sockets by epoll.
        Assert.DoesNotContain("quorate-door", ThreadNames(dev.Nodes[0]));
        await Eventually.HoldsAsync(() => dev.DoAsync("lab/do", new() { ["do"] = "kill", ["node"] = "leader" }));
        int alive = dev.Nodes.ToList().FindIndex(DevTests.IsOurs);
        Assert.Equal(2, dev.Nodes.Count(DevTests.IsOurs));

        Member survivor = members[alive];
        await survivor.WriteAsync("after");
        Assert.All(await survivor.ReadAsync(), static text => Assert.Matches("(?s)before.*after|after.*before", text));
        objects.DemandWrites(survivor["s3"]);
        items.DemandWrites(survivor["dynamodb"]);
        await HttpWriter.OfObjects("s3", survivor["s3"]).WriteOnceAsync();
        await HttpWriter.OfItems("dynamodb", survivor["dynamodb"]).WriteOnceAsync();
    }

    private static string[] ThreadNames(int process) =>
        Tool.Run(Tool.Find("ps"), ["-L", "-o", "comm=", "-p", $"{process}"]).Succeeded().Split('\n');

    // Calls are repeated while a keyspace has no leader, so a value may be written twice.
    private sealed class Member(JsonNode ports)
    {
        private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

        public int this[string protocol] => ports[protocol]!.GetValue<int>();

        public async Task WriteAsync(string value)
        {
            await Served(() => Run("client", ["kv", "put", $"key/{value}", value]));
            await Served(() => Run("kafka", ["stream", "produce", "events"], value));
            await Served(() => Redis($"RPUSH list {value}"));
            await Served(() => Sqs("CreateQueue", "QueueName=jobs"));
            await Served(() => Sqs("SendMessage", $"QueueUrl={QueueUrl}&MessageBody={value}"));
            await Served(() => Amqp(async channel =>
            {
                await channel.BasicPublishAsync("", "tasks", Encoding.UTF8.GetBytes(value), Stop);
                return value;
            }));
        }

        public async Task<string[]> ReadAsync() =>
        [
            await Served(() => Run("client", ["kv", "get", "key/", "--prefix"])),
            await Served(() => Run("kafka", ["stream", "consume", "events", "--from-beginning", "--until-end"])),
            await Served(() => Redis("LRANGE list 0 -1")),
            await Served(() =>
                Sqs("ReceiveMessage", $"QueueUrl={QueueUrl}&MaxNumberOfMessages=10&VisibilityTimeout=0")),
            await Served(() => Amqp(async channel =>
            {
                var all = new StringBuilder();
                while (await channel.BasicGetAsync("tasks", autoAck: false, Stop) is { } message)
                {
                    all.Append(Encoding.UTF8.GetString(message.Body.Span));
                }

                return all.ToString();
            })),
        ];

        private string QueueUrl => $"http://127.0.0.1:{this["amqp"]}/000000000000/jobs";

        private static async Task<string> Served(Func<Task<string>> call)
        {
            string answer = "";
            await Eventually.HoldsAsync(async () =>
            {
                Exception? failure = await Record.ExceptionAsync(async () => answer = await call());
                Assert.Null(failure);
            });
            return answer;
        }

        private Task<string> Run(string port, string[] command, string? input = null) => Task.FromResult(
            Tool.Run(ServerProcess.Binary, [.. command, "--endpoints", $"127.0.0.1:{this[port]}"], input).Succeeded());

        private Task<string> Redis(string command)
        {
            using var client = new RedisClient(this["redis"]);
            string reply = client.Do(command);
            Assert.False(reply.StartsWith('-'), reply);
            return Task.FromResult(reply);
        }

        private async Task<string> Sqs(string action, string fields)
        {
            using var form = new StringContent($"Action={action}&{fields}", null, "application/x-www-form-urlencoded");
            using HttpResponseMessage response =
                await Http.PostAsync(new Uri($"http://127.0.0.1:{this["amqp"]}/"), form, Stop);
            string text = await response.Content.ReadAsStringAsync(Stop);
            Assert.True(response.IsSuccessStatusCode, text);
            return text;
        }

        private async Task<string> Amqp(Func<IChannel, Task<string>> use)
        {
            var factory = new ConnectionFactory { HostName = "127.0.0.1", Port = this["amqp"] };
            await using IConnection connection = await factory.CreateConnectionAsync(Stop);
            await using IChannel channel = await connection.CreateChannelAsync(new(true, true), Stop);
            await channel.QueueDeclareAsync("tasks", true, false, false, cancellationToken: Stop);
            return await use(channel);
        }
    }
}
