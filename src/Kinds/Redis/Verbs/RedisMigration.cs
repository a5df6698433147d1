using System.Globalization;
using System.Text;
using Quorate.Cli;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Verbs;

/// <summary>Brings what a Redis has to an empty keyspace, and follows it: as a replica, or by SCAN where no replica is allowed; or from an RDB file.</summary>
/// <param name="from">The Redis; null: a file.</param>
/// <param name="to">The members of Quorate.</param>
/// <param name="tell">Takes lines for people.</param>
internal sealed class RedisMigration(RedisServer? from, IReadOnlyList<RedisServer> to, Action<string> tell) : IDisposable
{
    private const int MostWholeBytes = 1024 * 1024;
    private const int MostLossesTold = 20;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan BetweenLooks = TimeSpan.FromMilliseconds(50);

    private readonly RedisDestination _destination = new(to, tell);
    private ReplicaLink? _replica;
    private int _database; // Of the replicated commands.
    private bool _isInTransaction;
    private bool _hasMovedFields;
    private bool _isAsked; // How far we are.
    private long _told = Environment.TickCount64;

    /// <summary>True if the source is followed.</summary>
    public bool CanFollow => _replica is not null;

    /// <summary>Keys that were copied.</summary>
    public long Keys { get; private set; }

    /// <summary>Keys that could not be taken along.</summary>
    public long Lost { get; private set; }

    /// <summary>Commands that the destination has refused.</summary>
    public long Refused => _destination.Refused;

    /// <summary>Copies everything.</summary>
    /// <exception cref="OperationCanceledException">Stopped before that.</exception>
    public void Copy(CancellationToken stop)
    {
        RedisServer source = from!;
        using (var link = new RedisLink(source)) { link.Demand("PING"); } // Whether it lets us in is known before anything is written.
        _destination.Begin();
        tell($"copying {source}");
        _replica = ReplicaLink.TryStart(source, tell, out string refusal);
        string? obstacle = _replica is not { } replica ? $"does not allow replication ({refusal.TrimStart('-')})"
            : !TryTakeSnapshot(replica, stop) ? "uses a format that this version of Quorate cannot read"
            : null;
        if (obstacle is not null)
        {
            tell($"{source} {obstacle}: copying key by key; changes during the copy are not followed");
            Scan(source, stop);
        }

        Settle(stop);
        tell($"{Keys} keys copied{(CanFollow ? "; following" : "")}");
    }

    /// <summary>Copies an RDB file, if it is whole.</summary>
    /// <exception cref="CliException">It is damaged; then nothing was changed.</exception>
    public void Copy(string path, CancellationToken stop)
    {
        tell($"reading {path}");
        using FileStream file = File.OpenRead(path);
        var check = new RdbReader(file.Read);
        while (check.Next()) { stop.ThrowIfCancellationRequested(); }
        if (check.Problem is { } problem) { throw new CliException(ExitCode.Integrity, $"{path}: {problem}. Nothing was copied"); }
        file.Position = 0;
        _destination.Begin();
        Take(new RdbReader(file.Read), stop);
        Settle(stop);
        _destination.End(stop);
    }

    /// <summary>Repeats what changes at the source.</summary>
    /// <param name="untilCaughtUp">Return when all is here that the source has now; else only when stopped, with all that it has then.</param>
    /// <param name="stop">Ends it.</param>
    public void Follow(bool untilCaughtUp, CancellationToken stop)
    {
        ReplicaLink replica = _replica!;
        var reader = new RespReader(replica.Commands.Read);
        long goal = untilCaughtUp ? SourceOffset() : long.MaxValue;
        long sent = replica.Start;
        long lastCommand = Environment.TickCount64;
        while (true)
        {
            long at = replica.Start + reader.Position;
            bool isIdle = !reader.HasMore && !replica.Commands.HasMore;
            if (!_isInTransaction && (isIdle || at >= goal || _destination.IsFull))
            {
                _destination.Commit(CancellationToken.None);
                (replica.Applied, sent) = (sent, at);
                if (isIdle || at >= goal)
                {
                    _destination.Confirm(CancellationToken.None);
                    replica.Applied = at;
                }

                if (_isAsked) { replica.Acknowledge(); }
                _isAsked = false;
                if (at >= goal) { return; }
                if (stop.IsCancellationRequested && goal == long.MaxValue) { goal = SourceOffset(); }
            }

            Tell(5000, () => $"at {at} of {replica.Received}");
            if (isIdle)
            {
                if (goal < long.MaxValue && Environment.TickCount64 - lastCommand > Patience.TotalMilliseconds)
                {
                    throw new CliException(
                        ExitCode.Failed,
                        $"{from} is at replication offset {goal} but has sent data only up to {at}; check its health");
                }

                replica.Commands.Wait(BetweenLooks);
                continue;
            }

            Repeat(reader.ReadCommand());
            lastCommand = Environment.TickCount64;
        }
    }

    /// <summary>Ends it: keys get their true ends, and nothing of ours is left.</summary>
    public void End()
    {
        if (CanFollow)
        {
            for (int database = 0; database < RedisDestination.Databases; database++) { TakeBackEnds(database); }
        }

        _destination.End(CancellationToken.None);
        _replica?.Dispose();
    }

    /// <summary>A connection to the destination, for who wants to look.</summary>
    public RedisLink Connect() => _destination.Connect();

    /// <inheritdoc/>
    public void Dispose()
    {
        _replica?.Dispose();
        _destination.Dispose();
    }

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private void Tell(int milliseconds, Func<string> line)
    {
        if (Environment.TickCount64 - _told < milliseconds) { return; }
        _told = Environment.TickCount64;
        tell(line());
    }

    private void TellCopied()
    {
        if (Keys > 0) { Tell(2000, () => $"{Keys} keys copied"); }
    }

    private void Settle(CancellationToken stop)
    {
        _destination.Commit(stop);
        _destination.Confirm(stop);
    }

    // Returns false, and undoes the copy, if the snapshot has an unknown format.
    private bool TryTakeSnapshot(ReplicaLink replica, CancellationToken stop)
    {
        var reader = new RdbReader(replica.Snapshot.Read) { EndsLaterBy = ReplicatedEnd.Later };
        using (stop.Register(() => replica.Snapshot.End(new OperationCanceledException(stop)))) { Take(reader, stop); }
        if (!reader.HasUnknownFormat) { return true; }
        replica.Dispose();
        (_replica, Keys, Lost) = (null, 0, 0);
        Add(0, PlainValue.Words("FLUSHALL"), stop, isForAll: true);
        return false;
    }

    private void Take(RdbReader reader, CancellationToken stop)
    {
        long before = Keys;
        while (reader.Next() && !(CanFollow && reader.HasUnknownFormat))
        {
            stop.ThrowIfCancellationRequested();
            if (reader.Loss is { } why) { Lose(reader.Key, why); }
            Add(reader.Database, reader.Command, stop, isForAll: reader.Command[0].SequenceEqual("FUNCTION"u8) || reader.Command[0].SequenceEqual("SCRIPT"u8));
            Keys = before + reader.Keys;
            TellCopied();
        }

        if (reader.Problem is { } problem && !reader.HasUnknownFormat)
        {
            throw new CliException(
                ExitCode.Integrity,
                $"the data from {from} cannot be used: {problem}; start again with an empty keyspace");
        }
    }

    private void Lose(ReadOnlySpan<byte> key, string why)
    {
        if (Lost++ < MostLossesTold) { tell($"'{Encoding.UTF8.GetString(key)}' was skipped: {why}"); }
    }

    private void Add(int database, Arguments command, CancellationToken stop, bool isForAll = false)
    {
        if (!isForAll && from?.Database is { } only && only != database) { return; }
        if (database >= RedisDestination.Databases)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"the source has keys in database {database}; Quorate has {RedisDestination.Databases} databases. "
                + "Select one, for example redis://host:port/0");
        }

        Arguments? moved = CanFollow ? ReplicatedEnd.MoveFields(command) : null;
        _hasMovedFields |= moved is not null;
        _destination.Add(database, moved ?? command, stop);
        if (!_isInTransaction && _destination.IsFull) { _destination.Commit(stop); }
    }

    private void Repeat(Arguments command)
    {
        switch (Encoding.ASCII.GetString(command[0]).ToUpperInvariant())
        {
            case "PING": break;
            case "XCFGSET" or "XIDMPRECORD": break; // They only concern XADD IDMP.
            case "XADD" or "XTRIM":
                Add(_database, WithoutNewOptions(command), CancellationToken.None);
                break;
            case "PUBLISH" when command[1].StartsWith("__sentinel__:"u8): break;
            case "REPLCONF":
                _isAsked = true;
                break;
            case "SELECT":
                _database = int.Parse(command[1], CultureInfo.InvariantCulture);
                break;
            case "MULTI":
                _isInTransaction = true;
                break;
            case "EXEC":
                _isInTransaction = false;
                break;
            case "FLUSHALL" or "FUNCTION" or "SCRIPT":
                Add(_database, command, CancellationToken.None, isForAll: true);
                break;
            default:
                Add(_database, ReplicatedEnd.Move(command, Now), CancellationToken.None);
                break;
        }
    }

    // KEEPREF is the default, and the source has already dropped the duplicates that IDMP and IDMPAUTO guard against.
    private static Arguments WithoutNewOptions(Arguments command)
    {
        for (int i = 2; i < command.Count && command[i] is [>= (byte)'A', ..]; i++)
        {
            string option = Encoding.ASCII.GetString(command[i]).ToUpperInvariant();
            if (option is "MAXLEN" or "MINID" or "LIMIT") { i += command[i + 1] is [(byte)'=' or (byte)'~'] ? 2 : 1; }
            int length = option switch { "IDMP" => 3, "IDMPAUTO" => 2, "KEEPREF" => 1, _ => 0 };
            if (length == 0) { continue; }
            IEnumerable<int> kept = Enumerable.Range(0, command.Count).Except(Enumerable.Range(i, length));
            return WithoutNewOptions(PlainValue.Words(kept.Select(at => command[at].ToArray())));
        }

        return command;
    }

    // How far the source is now; if it is gone, what it has sent is all there is.
    private long SourceOffset()
    {
        const string Field = "master_repl_offset:";
        try
        {
            using var link = new RedisLink(from!);
            string info = link.Demand("INFO", "replication").ToString();
            int at = info.IndexOf(Field, StringComparison.Ordinal);
            return at < 0 ? _replica!.Received : long.Parse(info.AsSpan(at + Field.Length, info.IndexOf('\r', at) - at - Field.Length), CultureInfo.InvariantCulture);
        }
        catch (IOException e)
        {
            tell($"{e.Message}; using the data received so far");
            return _replica!.Received;
        }
    }

    private void TakeBackEnds(int database)
    {
        string cursor = "0";
        do
        {
            _destination.Repeat(
                link =>
                {
                    link.Demand("SELECT", $"{database}");
                    (string next, byte[][] keys) = link.Scan(cursor);
                    if (_hasMovedFields) { ReplicatedEnd.TakeBackFields(link, keys); }
                    ReplicatedEnd.TakeBack(link, keys);
                    cursor = next;
                },
                CancellationToken.None);
        }
        while (cursor != "0");
    }

    private void Scan(RedisServer source, CancellationToken stop)
    {
        using var link = new RedisLink(source);
        foreach (RedisReply library in link.Do("FUNCTION", "LIST", "WITHCODE").Items)
        {
            var load = new Arguments();
            load.Set("FUNCTION"u8.ToArray(), "LOAD"u8.ToArray(), "REPLACE"u8.ToArray(), library.Items[^1].Text!);
            Add(0, load, stop, isForAll: true);
        }

        for (int database = 0; database < RedisDestination.Databases; database++)
        {
            if ((source.Database ?? database) != database || link.Do("SELECT", $"{database}").IsError) { continue; }
            string cursor = "0";
            do
            {
                (cursor, byte[][] keys) = link.Scan(cursor);
                foreach (byte[] key in keys)
                {
                    link.Add("PTTL", key);
                    link.Add("DUMP", key);
                }

                link.Send();
                var unread = new List<(byte[] Key, long? End)>();
                foreach (byte[] key in keys)
                {
                    stop.ThrowIfCancellationRequested();
                    long? end = link.Reader.Read().Integer is >= 0 and long left ? Now + left : null;
                    if (!TryTakeDump(link, database, key, end, stop)) { unread.Add((key, end)); }
                }

                foreach ((byte[] key, long? end) in unread) { TakePlain(link, database, key, end, stop); }
                TellCopied();
            }
            while (cursor != "0");
        }
    }

    // Returns false if the value must be read with ordinary commands.
    private bool TryTakeDump(RedisLink link, int database, byte[] key, long? end, CancellationToken stop)
    {
        RedisReply dump = link.Reader.ReadBulk(MostWholeBytes, out RdbSource? rest);
        if (dump.IsError) { return false; }
        if (rest is null && dump.Text is null) { return true; } // It has gone meanwhile.
        RdbReader reader = rest is null ? RdbReader.OfDump(dump.Text!, key, end) : RdbReader.OfDump(rest, key, end);
        while (reader.Next() && reader.Loss is null) { Add(database, reader.Command, stop); }
        if (rest is not null) { link.Reader.EndBulk(rest); }
        if (reader.Loss is not null || reader.Problem is not null) { return false; }
        Keys++;
        return true;
    }

    private void TakePlain(RedisLink link, int database, byte[] key, long? end, CancellationToken stop)
    {
        Keys++;
        Add(database, PlainValue.Words("UNLINK", key), stop);
        try
        {
            foreach (Arguments command in new PlainValue(link, key).Commands()) { Add(database, command, stop); }
            if (end is not null) { Add(database, PlainValue.Words("PEXPIREAT", key, end), stop); }
        }
        catch (NotSupportedException e)
        {
            Lose(key, e.Message);
            Add(database, PlainValue.Words("UNLINK", key), stop);
        }
    }
}
