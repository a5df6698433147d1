using System.Net.Sockets;
using Xunit;

namespace Quorate.Conformance.Tests.Redis.Differential;

/// <summary>
/// What needs several connections. Each method talks to one server, and returns what its clients have seen. The same
/// seed must give the same lines at Redis and at Quorate.
/// </summary>
/// <param name="port">The port of the client that is observed.</param>
/// <param name="otherPort">The port of the other clients. At Quorate, it may belong to another member.</param>
internal sealed class Conversations(int port, int otherPort)
{
    private const int Steps = 30;

    private static readonly string[] Keys = ["a:1", "a:2", "a:3", "b:1", "b:2", "c"];

    /// <summary>Clients send a pipeline and close at once, or close only their sending side and read on.</summary>
    public IEnumerable<string> Closing(int seed)
    {
        var random = new Random(seed);
        using NetworkStream other = Comparison.Connect(otherPort);
        Do(other, "FLUSHALL");
        foreach (bool isHalf in (bool[])[false, true])
        {
            string[] lines = [.. Enumerable.Range(0, random.Next(1, Steps)).SelectMany(i => Write(random, i))];
            using (NetworkStream client = Comparison.Connect(port))
            {
                Comparison.Send(client, [.. lines.Append("RPUSH done 1").Select(static line => line.Split(' '))]);
                if (isHalf)
                {
                    client.Socket.Shutdown(SocketShutdown.Send);
                    for (int i = 0; i <= lines.Length; i++) { yield return $"half-closed: {Reply.Read(client)}"; }
                }
            }

            yield return $"the last command: {Do(other, "BLPOP done 30")}";
            yield return $"the data: {Do(other, $"MGET {string.Join(' ', Keys)}")} {Do(other, "LRANGE log 0 -1")}";
        }

        // A client that closes while it waits takes nothing, and its later commands never run.
        using (NetworkStream client = Comparison.Connect(port))
        {
            Do(client, "CLIENT SETNAME closing");
            Comparison.Send(client, [["BLPOP", "jobs", "0"], ["RPUSH", "jobs", "late"]]);
            Eventually.True(() => Do(other, "CLIENT LIST").Text!.Contains(" cmd=blpop ", StringComparison.Ordinal));
        }

        Eventually.True(() => !Do(other, "CLIENT LIST").Text!.Contains("name=closing", StringComparison.Ordinal));
        yield return $"after a closed pop: {Do(other, "RPUSH jobs one")} {Do(other, "LRANGE jobs 0 -1")}";
    }

    /// <summary>A client with a cache reads keys, which it or another client changes.</summary>
    public IEnumerable<string> Tracking(int seed)
    {
        var random = new Random(seed);
        using NetworkStream client = Comparison.Connect(port);
        using NetworkStream other = Comparison.Connect(otherPort);
        Do(other, "FLUSHALL");
        Do(client, "HELLO 3");
        Do(client, "DBSIZE");
        string mode = (seed % 3) switch { 0 => "ON", 1 => "ON BCAST PREFIX a: PREFIX c", _ => "ON OPTIN" };
        yield return $"{mode}: {Do(client, $"CLIENT TRACKING {mode}")}";
        for (int step = 0; step < Steps; step++)
        {
            var keys = new SortedSet<string>(StringComparer.Ordinal);
            string[] read = [$"MGET {Key(random)} {Key(random)}"];
            Run(client, mode == "ON OPTIN" && random.Next(2) == 0 ? ["CLIENT CACHING YES", .. read] : read, keys);
            string[] write = Write(random, step);

            // The declared keys of a client's own script may be invalidated although it has not read them.
            bool isOwn = random.Next(2) == 0 && !write[0].StartsWith("EVAL", StringComparison.Ordinal);
            Run(isOwn ? client : other, write, keys);

            // A client's own write invalidates its cache before its next reply. That of another member takes a read.
            Run(client, isOwn ? ["PING"] : ["DBSIZE", "PING"], keys);
            yield return $"{(isOwn ? "own" : "other")} {string.Join("; ", write)}: {string.Join(' ', keys)}";
        }
    }

    /// <summary>A client subscribes in every way, and another one publishes and writes during some work.</summary>
    /// <param name="work">Starts the work once the client has subscribed.</param>
    /// <param name="minRounds">How many rounds to run at least. Each round gives five messages.</param>
    public List<string> Subscribing(Func<Task> work, int minRounds = 1)
    {
        using NetworkStream client = Comparison.Connect(port);
        using NetworkStream other = Comparison.Connect(otherPort);
        Do(other, "CONFIG SET notify-keyspace-events E$");
        string[] subscriptions =
            ["SUBSCRIBE news", "PSUBSCRIBE n*", "SSUBSCRIBE slot", "SUBSCRIBE __keyevent@0__:set"];
        foreach (string line in subscriptions) { Do(client, line); }
        Task working = work();
        var heard = new List<string>();
        for (int round = 0; round < minRounds || !working.IsCompleted; round++)
        {
            string[] lines =
                [$"PUBLISH news {round}", $"SPUBLISH slot {round}", $"SET {round} 1", $"PUBLISH n {round}"];
            Run(other, lines, []);
            heard.AddRange(Enumerable.Range(0, 5).Select(_ => Reply.Read(client).ToString()));
        }

        working.GetAwaiter().GetResult();
        Assert.Equal("*[$pong, $\"\"]", Do(client, "PING").ToString());
        Eventually.True(() => Do(other, "PUBSUB NUMSUB news").Items![1].Text == "1");
        Do(other, "CONFIG SET notify-keyspace-events ");
        return heard;
    }

    private static string Key(Random random) => Keys[random.Next(Keys.Length)];

    private static string[] Write(Random random, int step) => random.Next(6) switch
    {
        0 => [$"SET {Key(random)} {step}"],
        1 => [$"INCR {Key(random)}", $"RPUSH log {step}"],
        2 => [$"MSET {Key(random)} {step} {Key(random)} {step}"],
        3 => [$"DEL {Key(random)} {Key(random)}"],
        4 => ["MULTI", $"INCR {Key(random)}", $"RPUSH log {step}", "LPOP log", "EXEC"],
        _ => [$"EVAL return(redis.call('incr',KEYS[1])) 1 {Key(random)}"],
    };

    private static Reply Do(NetworkStream server, string line)
    {
        Comparison.Send(server, [line.Split(' ')]);
        return Reply.Read(server);
    }

    // Runs commands, and collects the keys that are invalidated before the last reply.
    private static void Run(NetworkStream server, string[] lines, SortedSet<string> invalidated)
    {
        Comparison.Send(server, [.. lines.Select(static line => line.Split(' '))]);
        for (int left = lines.Length; left > 0;)
        {
            Reply reply = Reply.Read(server);
            Assert.True(reply.Kind != '-', reply.ToString());
            if (reply.Kind != '>') { left--; }
            else { invalidated.UnionWith(reply.Items![1].Items?.Select(static key => key.Text!) ?? ["all"]); }
        }
    }
}
