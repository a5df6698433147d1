using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Common;

namespace Quorate.Redis.Tests;

/// <summary>The machine on a checked store; commands as words, replies as RESP with its line ends shown as spaces.</summary>
internal sealed class StructuresHarness
{
    private readonly CommandBatch _batch = new();
    private readonly SlotRange _slots;
    private ulong _index;

    /// <param name="slots">Of a group that is not its keyspace's only one.</param>
    /// <param name="budgets">The machine's; null for those of a server.</param>
    public StructuresHarness(SlotRange slots = default, RedisBudgets? budgets = null)
    {
        _slots = slots;
        Machine = new(new KeyCacheMemory(1024 * 1024, secret: 7), Heard) { Budgets = budgets ?? RedisBudgets.Default };
        Machine.SetInitialSlots(slots);
        Store = new CheckedStore(Machine);
        Machine.Open(Store);
    }

    public RedisMachine Machine { get; private set; }

    public CheckedStore Store { get; }

    public HeardChanges Heard { get; } = new();

    /// <summary>The shard's clock in milliseconds, as the next command carries it. Unix time moves with it.</summary>
    public long Clock
    {
        get;
        set
        {
            UnixTime += value - field;
            field = value;
        }
    } = 1_000;

    /// <summary>It moves alone while a shard is paused or down, and when the wall clocks jump.</summary>
    public long UnixTime { get; set; } = 1_700_000_000_000;

    /// <summary>False on a replica where no client waits for the replies.</summary>
    public bool IsAwaited { get; set; } = true;

    /// <summary>2 or 3.</summary>
    public int Protocol { get; set; } = 2;

    public int Database { get; set; }

    /// <summary>The feature level of the next entries.</summary>
    public int Level { get; set; } = FeatureLevel.Newest;

    /// <summary>Lets the machine take steps; null: it applies each command at once.</summary>
    public CountedSteps? Steps { get; init; }

    /// <summary>In whose name commands come.</summary>
    public AccessUser User { get; set; } = AccessUser.Open;

    /// <summary>True if commands tell what he may do.</summary>
    public bool TellsUser
    {
        get => _batch.TellsUser;
        set => _batch.TellsUser = value;
    }

    /// <summary>True as long as a connection that has shown no password has done nothing.</summary>
    public bool IsNew { get; set; }

    /// <summary>The last reply to a write, byte by byte.</summary>
    public byte[] LastReply { get; private set; } = [];

    /// <summary>Runs a line of words without blanks in them.</summary>
    public string Do(string line) => Do(line.Split(' '));

    /// <summary>Runs one command.</summary>
    public string Do(params string[] words)
    {
        _batch.Clear();
        _batch.Add(Words(words));
        return Apply(isTransaction: false);
    }

    /// <summary>Runs a command that lies in a log entry, and returns a weak reference to the entry's bytes.</summary>
    [System.Runtime.CompilerServices.MethodImpl(System.Runtime.CompilerServices.MethodImplOptions.NoInlining)]
    public WeakReference DoInEntry(string line)
    {
        var command = new ByteWriter();
        _batch.Clear();
        _batch.Add(Words(line.Split(' ')));
        _batch.Write(command, Database, Protocol, isTransaction: false, User, IsNew);
        byte[] entry = command.ToArray();
        Machine.Apply(Next(entry, entry), Store, new ByteWriter());
        Machine.FlushBufferedWrites(Store);
        return new WeakReference(entry);
    }

    /// <summary>Runs commands as MULTI and EXEC do.</summary>
    public string Transaction(params string[] lines)
    {
        _batch.Clear();
        foreach (string line in lines) { _batch.Add(Words(line.Split(' '))); }
        return Apply(isTransaction: true);
    }

    /// <summary>Runs commands in one transaction, if a key was not changed since.</summary>
    public string TransactionIf(string key, LogIndex changed, params string[] lines)
    {
        _batch.Clear();
        _batch.Watch(Database, Encoding.Latin1.GetBytes(key), changed);
        foreach (string line in lines) { _batch.Add(Words(line.Split(' '))); }
        return Apply(isTransaction: true);
    }

    /// <summary>Runs a command over a view, as the door does with one that only reads.</summary>
    public string Read(string line) => Read(out _, line.Split(' '));

    public string Read(out bool hasMetExpired, params string[] words)
    {
        var reply = new ByteWriter();
        StructureReader reader = OpenReader();
        reader.Run(Database, Words(words), new ReplyWriter(reply) { Protocol = Protocol });
        hasMetExpired = reader.NeedsLog;
        return Text(reply.Written);
    }

    /// <summary>Over a view of the store as of now.</summary>
    public StructureReader OpenReader() => new(OpenView(), Clock, UnixTime, seed: 1, User, IsNew);

    /// <summary>The store as of now.</summary>
    public IReadView OpenView() => new StoreView(Store);

    /// <summary>From now on commands come in this user's name, as he is now.</summary>
    public void Login(string name) => User = new StructureReader(new StoreView(Store), Clock, UnixTime, seed: 1).FindUser(name)!;

    public LogIndex ChangeOf(string key) => OpenReader().ChangeOf(Database, Encoding.Latin1.GetBytes(key));

    /// <summary>Does what is due, as the host does.</summary>
    public void Tick()
    {
        Machine.OnEntryTime(Clock, HybridTime.FromUnixMilliseconds(UnixTime), Level, Store);
        Machine.FlushBufferedWrites(Store);
        while (Machine.NextDeadline is { } next && next <= Clock)
        {
            Machine.ApplyTimer(new LogIndex(++_index), Clock, Store);
            Machine.FlushBufferedWrites(Store);
        }
    }

    /// <summary>What a replica does that starts anew with this store.</summary>
    public void Restart()
    {
        Machine = new(new KeyCacheMemory(1024 * 1024, secret: 7), Heard) { Budgets = Machine.Budgets };
        Machine.SetInitialSlots(_slots);
        Machine.Open(Store);
    }

    public static string Text(ReadOnlySpan<byte> reply) => Encoding.Latin1.GetString(reply).Replace("\r\n", " ", StringComparison.Ordinal).TrimEnd(' ');

    public static Arguments Words(string[] words)
    {
        var arguments = new Arguments();
        arguments.Set([.. words.Select(Encoding.Latin1.GetBytes)]);
        return arguments;
    }

    /// <summary>Runs a batch as it is, and gives the machine's whole reply.</summary>
    public byte[] Apply(CommandBatch batch)
    {
        var command = new ByteWriter();
        batch.Write(command, Database, Protocol, isTransaction: false, User, IsNew);
        return Apply(command.Written);
    }

    /// <summary>Applies a command of the log.</summary>
    public byte[] Apply(ReadOnlySpan<byte> command)
    {
        var reply = new ByteWriter();
        Machine.Apply(Next(command), Store, reply);
        Steps?.RunRest();
        Machine.FlushBufferedWrites(Store);
        return reply.ToArray();
    }

    private string Apply(bool isTransaction)
    {
        var command = new ByteWriter();
        _batch.Write(command, Database, Protocol, isTransaction, User, IsNew);
        var reply = new ByteWriter();
        Machine.PrefetchFor(command.Written, Store);
        Machine.Apply(Next(command.Written), Store, reply);
        Steps?.RunRest();
        Machine.FlushBufferedWrites(Store);
        if (reply.Length == 0) { return ""; } // Nobody waits for it, and it is long.
        Database = reply.Written[0] & CommandBatch.DatabaseBits; // The rest says whether the reply is whole.
        LastReply = reply.Written[1..].ToArray();
        return Text(LastReply);
    }

    private CommittedCommand Next(ReadOnlySpan<byte> command, ReadOnlyMemory<byte> entry = default) =>
        new(new LogIndex(++_index), HybridTime.FromUnixMilliseconds(UnixTime), command, Clock)
        {
            Entry = entry,
            Level = Level,
            IsAwaited = IsAwaited,
            Steps = Steps,
        };

    private sealed class StoreView(CheckedStore store) : IReadView
    {
        public LogIndex AppliedIndex => default;

        public IStoreReader Flushed => store;

        public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => store.TryGet(key, out value);

        public bool TryGetFirst(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
            store.TryGetFirst(prefix, from, out key, out value);

        public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => store.OpenCursor(lower, upper);

        public void Dispose()
        {
        }
    }
}

/// <summary>Writes down what a machine tells.</summary>
internal sealed class HeardChanges : IChangeListener
{
    public List<string> Lines { get; } = [];

    public bool IsListening { get; set; } = true;

    public bool WantsNewKeys { get; set; }

    public void Changed(int database, ReadOnlySpan<byte> key, EventKind kind, ReadOnlySpan<byte> name) =>
        Lines.Add($"{Encoding.Latin1.GetString(name)} {database}:{Encoding.Latin1.GetString(key)}");

    public void Flushed(int database) => Lines.Add($"flushed {database}");

    public void Published(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, bool isSharded) =>
        Lines.Add($"published {Encoding.Latin1.GetString(channel)} {Encoding.Latin1.GetString(message)}");

    public void Renewed()
    {
    }

    public void Configured() => Lines.Add("configured");

    public void Denied(string user, IReadOnlyList<AccessDenial> denials) => Lines.AddRange(denials.Select(denial => $"denied {user} {denial.Object}"));
}
