using System.Globalization;
using System.Text;
using Quorate.Cli;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Verbs;

/// <summary>
/// Sends commands in pipelines, as any client would. It never sends one twice. If a command is refused or its reply is
/// lost, its keys become <see cref="Doubts"/>.
/// </summary>
/// <param name="servers">Members of one cluster. If one fails, the next takes over.</param>
/// <param name="tell">Takes lines for people.</param>
internal sealed class RedisDestination(IReadOnlyList<RedisServer> servers, Action<string> tell) : IDisposable
{
    private const int KeyspaceDatabases = 16;
    private const int WantedBytes = 256 * 1024;
    private const int WantedCommands = 1000;
    private const int MaxCommandBytes = (16 * 1024 * 1024) - (64 * 1024);
    private const int MaxArguments = 1024 * 1024;
    private const int MaxTold = 20;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    private readonly HashSet<string> _told = [];
    private RedisLink? _link;
    private int _server;
    private Pipeline _next = new();
    private Pipeline _sent = new();
    private int[] _firstSlots = []; // Of each shard, at a port for cluster clients.
    private string? _failure; // The last one that was reported.

    /// <summary>The number of databases that its port reaches.</summary>
    public int Databases { get; private set; } = KeyspaceDatabases;

    /// <summary>What may not have arrived.</summary>
    public Doubts Doubts { get; set; } = new();

    /// <summary>Connects, and checks that it has no keys.</summary>
    /// <exception cref="CliException">It has some.</exception>
    public void Begin()
    {
        RedisLink link = _link = Connect();
        link.Demand("PING");
        if (link.IsCluster())
        {
            Databases = link.Demand("INFO", "server").ToString().Contains("quorate", StringComparison.OrdinalIgnoreCase)
                ? 1
                : throw new CliException(ExitCode.Usage, "--to is a Redis Cluster. Name Quorate or a single Redis.");
        }

        for (int database = 0; database < Databases; database++)
        {
            link.Demand("SELECT", $"{database}");
            string cursor = "0";
            do
            {
                (cursor, byte[][] keys) = Scan(link, cursor);
                if (keys.Length == 0) { continue; }
                throw new CliException(
                    ExitCode.Precondition, $"{link.Server} already has keys; start with an empty keyspace (FLUSHALL)");
            }
            while (cursor != "0");
        }
    }

    /// <summary>Throws unless it has a database in which the source has keys.</summary>
    public void DemandDatabase(int database)
    {
        if (database < Databases) { return; }
        throw new CliException(
            ExitCode.Precondition,
            $"the source has keys in database {database}, but "
            + (Databases == 1
                ? "a redis+cluster:// port has only database 0. Use a redis:// port, or select database 0"
                : $"Quorate has {Databases} databases. Select one")
            + ", as in --from redis://host:port/0");
    }

    /// <summary>Adds a command for a database, and sends the pipeline if it is full.</summary>
    public void Add(int database, Arguments command, CancellationToken stop)
    {
        DemandDatabase(database);
        if (command.Length > MaxCommandBytes || command.Count > MaxArguments)
        {
            Refused(command, "it is too large");
            return;
        }

        _next.Add(database, command);
        if (_next.Bytes.Length >= WantedBytes || _next.Count >= WantedCommands) { Send(stop); }
    }

    /// <summary>Sends what was added, and waits for all replies.</summary>
    public void Settle(CancellationToken stop)
    {
        Send(stop);
        Receive(stop);
    }

    /// <summary>After <see cref="Settle"/>: runs work that may be repeated, until no connection is lost.</summary>
    public void Repeat(Action<RedisLink> work, CancellationToken stop)
    {
        while (true)
        {
            stop.ThrowIfCancellationRequested();
            try
            {
                work(_link ??= Connect());
                _failure = null;
                return;
            }
            catch (IOException e)
            {
                Fail(e.Message, stop);
            }
        }
    }

    /// <summary>Like <see cref="RedisLink.Scan"/>, but covers all shards at every port.</summary>
    /// <remarks>
    /// At a port for cluster clients, a scan covers only that member's shards. But a cursor is a position among the
    /// slots, and every member continues a scan in any shard. Only the cursor "0" means the member's first shard.
    /// </remarks>
    public (string Next, byte[][] Keys) Scan(RedisLink link, string cursor)
    {
        if (Databases > 1) { return link.Scan(cursor); }
        if (cursor == "0")
        {
            using RedisLink other = Connect(); // A connection that has asked for the slots gets redirections.
            _firstSlots =
                [.. other.Demand("CLUSTER", "SLOTS").Items.Select(static one => (int)one.Items[0].Integer).Order()];
        }

        int slot = SlotOf(cursor);
        int following = Array.Find(_firstSlots, first => first > slot);
        (string next, byte[][] keys) = link.Scan(cursor == "0" ? "00" : cursor);

        // A page may continue in the following shards, which later pages cover again.
        if (following > 0) { keys = Array.FindAll(keys, key => KeySlot.Of(key) < following); }
        bool leavesShard = next == "0" || (following > 0 && SlotOf(next) >= following);
        return (leavesShard ? CommandSlot.CursorAt(following).ToString(CultureInfo.InvariantCulture) : next, keys);

        static int SlotOf(string position) => CommandSlot.OfCursor(Encoding.ASCII.GetBytes(position));
    }

    /// <summary>Connects to a member that answers.</summary>
    public RedisLink Connect()
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return new RedisLink(servers[_server]);
            }
            catch (IOException) when (attempt < servers.Count)
            {
                _server = (_server + 1) % servers.Count;
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _link?.Dispose();

    private static string Describe(Arguments command) => TerminalText.Clean(
        PlainValue.NameOf(command)
        + (command.Count > 1 ? $" {Encoding.UTF8.GetString(command[1][..Math.Min(command[1].Length, 100)])}" : ""));

    private void Send(CancellationToken stop)
    {
        if (_next.Count == 0) { return; }
        Receive(stop);
        if (_link is null) { Repeat(static link => link.Demand("DBSIZE"), stop); }
        (_next, _sent) = (_sent, _next);
        try
        {
            _link!.Send(_sent.Bytes.Written);
        }
        catch (IOException e)
        {
            Fail(e.Message, stop);
        }
    }

    private void Receive(CancellationToken stop)
    {
        var replies = new List<RedisReply>(_sent.Count);
        try
        {
            while (_link is not null && replies.Count < _sent.Count) { replies.Add(_link.Reader.Read()); }
        }
        catch (IOException e)
        {
            Fail(e.Message, stop);
        }

        if (replies.Count < _sent.Count || replies.Exists(static one => one.IsError) || !Doubts.IsEmpty)
        {
            Judge(replies);
        }

        _sent.Clear();
        if (replies.Find(static one => one.IsTemporary) is { } error) { Fail($"the destination: {error}", stop); }
    }

    private void Judge(List<RedisReply> replies)
    {
        bool hasWrongDatabase = false;
        foreach ((int place, Arguments command) in _sent.Commands().Index())
        {
            RedisReply? reply = place < replies.Count ? replies[place] : null;
            hasWrongDatabase |= reply is { IsError: true } && PlainValue.NameOf(command) == "SELECT";
            if (reply is not { IsError: true })
            {
                if (reply is null || hasWrongDatabase) { Doubts.Add(command); }
                else { Doubts.Spread(command); }
            }
            else if (reply.Code is "OOM" or "NOPERM" or "NOAUTH"
                || (!reply.IsTemporary && PlainValue.NameOf(command) == "SCRIPT"))
            {
                throw new CliException(
                    ExitCode.Failed,
                    $"the destination refuses {Describe(command)}: {reply}. Fix that, and start again with an empty "
                    + "keyspace");
            }
            else if (reply.IsTemporary) { Doubts.Add(command); }
            else { Refused(command, reply.ToString()); }
        }
    }

    private void Refused(Arguments command, string reason)
    {
        Doubts.Add(command);
        if (_told.Count < MaxTold && _told.Add($"{PlainValue.NameOf(command)} {reason}"))
        {
            tell($"the destination refuses {Describe(command)}: {TerminalText.Clean(reason)}");
        }
    }

    private void Fail(string reason, CancellationToken stop)
    {
        if (_failure != reason) { tell($"{reason}; trying again"); }
        _failure = reason;
        _link?.Dispose();
        (_link, _server) = (null, (_server + 1) % servers.Count);
        stop.WaitHandle.WaitOne(Pause);
    }

    // Commands as they are sent. The first one is a SELECT.
    private sealed class Pipeline
    {
        private int _database = -1;

        public ByteWriter Bytes { get; } = new();

        public int Count { get; private set; }

        public void Add(int database, Arguments command)
        {
            if (database != _database)
            {
                RedisLink.Write(Bytes, "SELECT", $"{database}");
                (_database, Count) = (database, Count + 1);
            }

            RedisLink.Write(Bytes, command);
            Count++;
        }

        public void Clear()
        {
            Bytes.Clear(maxRetainedBytes: 4 * WantedBytes);
            (_database, Count) = (-1, 0);
        }

        // Each is valid until the next one is read.
        public IEnumerable<Arguments> Commands()
        {
            ReadOnlyMemory<byte> rest = Bytes.WrittenMemory;
            var reader = new RespReader(to =>
            {
                int count = Math.Min(to.Length, rest.Length);
                rest.Span[..count].CopyTo(to);
                rest = rest[count..];
                return count;
            });
            for (int left = Count; left > 0; left--) { yield return reader.ReadCommand(); }
        }
    }
}
