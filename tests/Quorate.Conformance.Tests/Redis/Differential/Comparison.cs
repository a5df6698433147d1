using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Quorate.Conformance.Tests.Redis.Differential;

/// <summary>Sends the same commands to Redis and to Quorate, and collects the replies that differ.</summary>
internal sealed class Comparison(int redisPort, int quoratePort) : IDisposable
{
    private readonly NetworkStream _redis = Connect(redisPort);
    private readonly NetworkStream _quorate = Connect(quoratePort);
    private readonly List<string[]> _queued = [];

    /// <summary>All commands so far, as lines for redis-cli.</summary>
    public List<string> Sent { get; } = [];

    /// <summary>The differences that are not accepted.</summary>
    public List<string> Differences { get; } = [];

    /// <summary>Sends the commands as one pipeline, and returns the replies of Redis.</summary>
    public List<Reply> Run(params IReadOnlyList<string[]> commands)
    {
        int first = Sent.Count;
        Sent.AddRange(commands.Select(static command => string.Join(' ', command.Select(Reply.Quote))));
        List<Reply> expected = Exchange(_redis, commands);
        List<Reply> actual = Exchange(_quorate, commands);
        for (int i = 0; i < commands.Count; i++)
        {
            if (AreEquivalent(commands[i], expected[i], actual[i])) { continue; }
            Differences.Add($"#{first + i + 1} {Sent[first + i]}\n  Redis:   {expected[i]}\n  Quorate: {actual[i]}");
        }

        return expected;
    }

    /// <summary>Compares the type, value and expiration time of every key of a database.</summary>
    public void CompareData(string database)
    {
        string[] keys = [.. Run(["SELECT", database], ["KEYS", "*"])[1].Items!.Select(static key => key.Text!)];
        Array.Sort(keys, StringComparer.Ordinal);
        List<Reply> types = Run([.. keys.Select(static key => new[] { "TYPE", key })]);
        Run([.. keys.Zip(types, static (key, type) => ReadsOf(key, type.Text!)).SelectMany(static reads => reads)]);
    }

    /// <summary>Compares the two sides of one of the <see cref="Conversations"/>.</summary>
    public void CompareLines(IEnumerable<string> redis, IEnumerable<string> quorate) => Differences.AddRange(
        from pair in redis.ToList().Zip(quorate.ToList())
        where pair.First != pair.Second
        select $"A conversation\n  Redis:   {pair.First}\n  Quorate: {pair.Second}");

    public void Dispose()
    {
        _redis.Dispose();
        _quorate.Dispose();
    }

    // Each reply within that of EXEC gets the masks of its own command.
    private bool AreEquivalent(string[] command, Reply redis, Reply quorate)
    {
        if (redis is { Kind: '+', Text: "QUEUED" }) { _queued.Add(command); }
        string[][] queued = command is ["EXEC"] ? [.. _queued] : [];
        if (command is ["EXEC" or "DISCARD"]) { _queued.Clear(); }
        return queued.Length > 0 && redis.Items?.Length == queued.Length && quorate.Items?.Length == queued.Length
            ? queued.Index().All(one => AcceptedDifferences.AreEquivalent(
                [.. one.Item, .. command], redis.Items[one.Index], quorate.Items[one.Index]))
            : AcceptedDifferences.AreEquivalent(command, redis, quorate);
    }

    private static string[][] ReadsOf(string key, string type) =>
    [
        ["PEXPIRETIME", key],
        type switch
        {
            "string" => ["GET", key],
            "list" => ["LRANGE", key, "0", "-1"],
            "hash" => ["HGETALL", key],
            "set" => ["SMEMBERS", key],
            "zset" => ["ZRANGE", key, "0", "-1", "WITHSCORES"],
            _ => ["XINFO", "STREAM", key, "FULL", "COUNT", "0"],
        },
    ];

    /// <summary>Opens a connection.</summary>
    public static NetworkStream Connect(int port)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveTimeout = 60_000 };
        socket.Connect("127.0.0.1", port);
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <summary>Sends commands with one write.</summary>
    public static void Send(NetworkStream server, IReadOnlyList<string[]> commands)
    {
        var request = new StringBuilder();
        foreach (string[] command in commands)
        {
            request.Append(CultureInfo.InvariantCulture, $"*{command.Length}\r\n");
            request.AppendJoin("", command.Select(static word => $"${word.Length}\r\n{word}\r\n"));
        }

        server.Write(Encoding.Latin1.GetBytes(request.ToString()));
    }

    private static List<Reply> Exchange(NetworkStream server, IReadOnlyList<string[]> commands)
    {
        Send(server, commands);
        var replies = new BufferedStream(server);
        return [.. commands.Select(_ => Reply.Read(replies))];
    }
}
