using System.Text;
using Quorate.Cli;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Verbs;

/// <summary>
/// Sends commands so that each happens once, whatever becomes of connections. They go in groups, each a transaction that also counts itself in a key of ours, which is watched. Where
/// an answer is missing, that key tells whether the group was carried out; and an attempt that is carried out late finds it changed, and does nothing.
/// </summary>
/// <param name="servers">Members of one cluster: if one is gone, the next takes over.</param>
/// <param name="tell">Takes lines for people.</param>
internal sealed class RedisDestination(IReadOnlyList<RedisServer> servers, Action<string> tell) : IDisposable
{
    /// <summary>The key of ours, in database 0. It is gone when all is done.</summary>
    public const string Counter = "quorate:migration";

    /// <summary>Databases of a keyspace.</summary>
    public const int Databases = 16;

    private const int WantedBytes = 256 * 1024;
    private const int WantedCommands = 1000;
    private const int MostBytes = 14 * 1024 * 1024; // A transaction may have 15 MiB.
    private const int MostTold = 20;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    private readonly string _run = Guid.NewGuid().ToString("N")[..12]; // So that nobody takes another run's count for ours.
    private readonly Stack<Group> _halves = new(); // The later halves of groups that were too much for a transaction.
    private RedisLink? _link;
    private int _server;
    private Group _next = new();
    private Group _sent = new();
    private long _number; // Of the group that was sent last.
    private string? _failure; // That was told last.
    private bool _isOpen; // It is not known yet whether that was done.

    /// <summary>Commands that were refused.</summary>
    public int Refused { get; private set; }

    /// <summary>True if there is enough for a group.</summary>
    public bool IsFull => _next.Bytes.Length >= WantedBytes || _next.Count >= WantedCommands;

    /// <summary>Connects, and demands that there is nothing yet.</summary>
    /// <exception cref="CliException">There is.</exception>
    public void Begin()
    {
        RedisLink link = _link = Connect();
        long keys = 0;
        for (int database = 0; database < Databases; database++)
        {
            link.Demand("SELECT", $"{database}");
            keys += link.Demand("DBSIZE").Integer;
        }

        if (keys > 0)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{link.Server} already has {keys} keys; start with an empty keyspace (FLUSHALL)");
        }

        link.Demand("SELECT", "0");
        link.Demand("SET", Counter, Count);
        link.Demand("WATCH", Counter);
    }

    /// <summary>Adds a command for a database.</summary>
    public void Add(int database, Arguments command, CancellationToken stop)
    {
        if (_next.Count > 0 && _next.Bytes.Length + command.Length > MostBytes) { Commit(stop); }
        _next.Add(database, command);
    }

    /// <summary>Sends what was added, once the group before it is done.</summary>
    public void Commit(CancellationToken stop)
    {
        if (_next.Count == 0) { return; }
        Confirm(stop);
        (_next, _sent) = (_sent, _next);
        _number++;
        _isOpen = true;
        try
        {
            SendGroup();
        }
        catch (IOException)
        {
            Drop(); // What became of it is found out below.
        }
    }

    /// <summary>Waits until all that was sent is done.</summary>
    /// <exception cref="OperationCanceledException">Nobody wants to wait any longer.</exception>
    public void Confirm(CancellationToken stop)
    {
        while (_isOpen)
        {
            stop.ThrowIfCancellationRequested();
            try
            {
                string count;
                if (_link is null)
                {
                    RedisLink link = _link = Connect();
                    link.Demand("WATCH", Counter);
                    count = link.Demand("GET", Counter).ToString();
                }
                else { count = ReadReplies(_link); }

                if (count == Count && _halves.TryPop(out Group? half))
                {
                    (_sent, _number) = (half, _number + 1);
                    SendGroup();
                }
                else if (count == Count)
                {
                    _sent.Clear();
                    (_isOpen, _failure) = (false, null);
                }
                else if (count != $"{_run} {_number - 1}")
                {
                    throw new CliException(
                        ExitCode.Precondition,
                        $"another client is writing to the destination: its {Counter} is '{count}'");
                }
                else { SendGroup(); }
            }
            catch (IOException e)
            {
                Fail(e, stop);
            }
        }
    }

    /// <summary>Behind the last group: runs what may be done again if a connection is lost, until it is through.</summary>
    public void Repeat(Action<RedisLink> work, CancellationToken stop)
    {
        while (true)
        {
            stop.ThrowIfCancellationRequested();
            try
            {
                work(_link ??= Connect());
                return;
            }
            catch (IOException e)
            {
                Fail(e, stop);
            }
        }
    }

    /// <summary>All is done: the key of ours goes.</summary>
    public void End(CancellationToken stop) => Repeat(
        static link =>
        {
            link.Demand("UNWATCH");
            link.Demand("SELECT", "0");
            link.Demand("DEL", Counter);
        },
        stop);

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
    public void Dispose() => Drop();

    private string Count => $"{_run} {_number}";

    private void Fail(IOException e, CancellationToken stop)
    {
        if (_failure != e.Message) { tell($"{e.Message}; trying again"); }
        _failure = e.Message;
        Drop();
        stop.WaitHandle.WaitOne(Pause);
    }

    private void Drop()
    {
        _link?.Dispose();
        _link = null;
        _server = (_server + 1) % servers.Count;
    }

    // Within the transaction the key of ours is not there: what it does to whole databases never meets it.
    private void SendGroup()
    {
        if (_link is not { } link) { return; }
        var request = new ByteWriter(_sent.Bytes.Length + 512);
        RedisLink.Write(request, "MULTI");
        RedisLink.Write(request, "SELECT", "0");
        RedisLink.Write(request, "DEL", Counter);
        request.Raw(_sent.Bytes.Written);
        RedisLink.Write(request, "SELECT", "0");
        RedisLink.Write(request, "SET", Counter, Count);
        RedisLink.Write(request, "EXEC");
        RedisLink.Write(request, "WATCH", Counter);
        RedisLink.Write(request, "GET", Counter);
        link.Send(request.Written);
    }

    // What the key of ours says behind the transaction.
    private string ReadReplies(RedisLink link)
    {
        const int Before = 2; // SELECT and DEL.
        var refused = new List<int>();
        if (link.Reader.Read() is { IsError: true } refusal)
        {
            throw new CliException(ExitCode.Failed, $"{link.Server} rejected a transaction: {refusal}");
        }

        for (int i = 0; i < Before + _sent.Count + 2; i++)
        {
            if (link.Reader.Read() is { IsError: true } error && i >= Before && i < Before + _sent.Count)
            {
                refused.Add(i - Before);
                Tell(i - Before, error);
            }
        }

        RedisReply done = link.Reader.Read();
        RedisReply watched = link.Reader.Read();
        RedisReply count = link.Reader.Read();
        if (watched.IsError || count.IsError) { throw new IOException($"{link.Server}: {(watched.IsError ? watched : count)}"); }
        if (refused.Count > 0) { _sent.Remove(refused); } // Then nothing was done, and the others are sent again.
        else if (IsBeyondLimit(done) && _sent.Count > 2) { _halves.Push(_sent.SplitOff()); }
        else if (IsBeyondLimit(done) && _sent.Count == 2)
        {
            Tell(1, done); // Only a SELECT precedes the command.
            _sent.Remove([1]);
        }
        else if (done.IsError)
        {
            tell($"{link.Server}: {done}; trying again");
            Thread.Sleep(Pause);
        }

        for (int i = Before; i < done.Items.Length - 2; i++)
        {
            if (done.Items[i].IsError) { Tell(i - Before, done.Items[i]); }
        }

        return count.ToString();
    }

    private static bool IsBeyondLimit(RedisReply exec) => exec.IsError && exec.ToString() is var error
        && (error.StartsWith("EXECABORT Transaction discarded because of: ERR", StringComparison.Ordinal)
            || error.Contains("CROSSSLOT Keys", StringComparison.Ordinal));

    private void Tell(int command, RedisReply error)
    {
        if (Refused++ < MostTold) { tell($"the destination refuses {_sent.Describe(command)}: {error}"); }
    }

    // Commands that are carried out together, as they are sent.
    private sealed class Group
    {
        private readonly List<int> _ends = [];
        private int _database = -1;

        public ByteWriter Bytes { get; } = new();

        public int Count => _ends.Count;

        public void Add(int database, Arguments command)
        {
            if (database != _database)
            {
                RedisLink.Write(Bytes, "SELECT", $"{database}");
                _ends.Add(Bytes.Length);
                _database = database;
            }

            RedisLink.Write(Bytes, command);
            _ends.Add(Bytes.Length);
        }

        public void Clear()
        {
            Bytes.Clear(mostKept: 4 * WantedBytes);
            _ends.Clear();
            _database = -1;
        }

        public void Remove(List<int> commands)
        {
            byte[] bytes = Bytes.ToArray();
            int[] ends = [.. _ends];
            Bytes.Clear();
            _ends.Clear();
            for (int i = 0; i < ends.Length; i++)
            {
                if (commands.Contains(i)) { continue; }
                Bytes.Raw(bytes.AsSpan((i == 0 ? 0 : ends[i - 1])..ends[i]));
                _ends.Add(Bytes.Length);
            }
        }

        // Removes and returns the later half, which begins with the SELECT that was in effect.
        public Group SplitOff()
        {
            int kept = (Count / 2) + 1;
            int select = Enumerable.Range(0, kept).Last(i => At(i).StartsWith("*2\r\n$6\r\nSELECT\r\n"u8));
            var later = new Group();
            foreach (int i in Enumerable.Range(kept, Count - kept).Prepend(select))
            {
                later.Bytes.Raw(At(i));
                later._ends.Add(later.Bytes.Length);
            }

            _ends.RemoveRange(kept, Count - kept);
            Bytes.Truncate(_ends[^1]);
            return later;
        }

        // Its name and its key.
        public string Describe(int index)
        {
            byte[] bytes = At(index).ToArray();
            int at = 0;
            var reader = new RespReader(to =>
            {
                int count = Math.Min(to.Length, bytes.Length - at);
                bytes.AsSpan(at, count).CopyTo(to);
                at += count;
                return count;
            });
            Arguments command = reader.ReadCommand();
            return $"{Encoding.UTF8.GetString(command[0])} {(command.Count > 1 ? Encoding.UTF8.GetString(command[1]) : "")}".TrimEnd();
        }

        private ReadOnlySpan<byte> At(int index) => Bytes.Written[(index == 0 ? 0 : _ends[index - 1]).._ends[index]];
    }
}
