using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Machine;

/// <summary>
/// Runs reads over the views of several shards, without a <see cref="Draft"/>. It gives up at anything unusual, such as
/// a lock, an expired key or an error, and a draft then runs the job. An instance runs once.
/// </summary>
/// <remarks>
/// Each shard has a mark, which is its applied state, and a linearizable view that was requested after all marks were
/// taken. If no entry between the two has written a row that is read, all rows held at one moment between the rounds.
/// </remarks>
public sealed class PlainRead
{
    private static readonly CommandSpec Get = SpecOf("GET"u8);

    private readonly DraftJob _job;
    private readonly Keyspace _keyspace;

    private PlainRead(DraftJob job, Keyspace keyspace) => (_job, _keyspace) = (job, keyspace);

    /// <summary>The shards that the commands read. The caller gives them their views.</summary>
    public List<ReadShard> Shards { get; } = [];

    /// <summary>Finds the shards of a job. Returns null unless all its commands are reads that need no draft.</summary>
    public static PlainRead? Plan(DraftJob job, Keyspace keyspace)
    {
        var read = new PlainRead(job, keyspace);
        for (int i = 0; i < job.Commands.Count; i++)
        {
            Arguments words = job.Commands[i];
            CommandSpec spec = CommandTable.Resolve(words)!;
            if (!spec.IsReadOnly || spec.HasAny(CommandTraits.Scripting | CommandTraits.ReadsClock)
                || (!job.User.IsUnlimited && job.User.Judge(spec, words) is not null))
            {
                return null;
            }

            if (RunsByKey(spec))
            {
                for (int place = 1; place < words.Count; place++) { read.ShardOf(KeySlot.Of(words[place])); }
            }
            else if (CommandSlot.Of(spec, words) is >= 0 and int slot) { read.ShardOf(slot); }
            else { return null; }
        }

        return read;
    }

    /// <summary>Runs the commands. If it returns false, their replies are void.</summary>
    /// <param name="heads">Returns the cache of a shard's record.</param>
    /// <param name="unixTime">The agreed time, in milliseconds.</param>
    /// <param name="seed">For random choices.</param>
    /// <param name="maxReplyBytes">The limit of all replies together.</param>
    public bool TryRun(Func<ShardId, HeadCache> heads, long unixTime, ulong seed, int maxReplyBytes)
    {
        foreach (ReadShard shard in Shards)
        {
            if (!shard.TryBegin(heads(shard.Group.Shard), _job.Database)) { return false; }
        }

        _job.Clear();
        _job.DatabaseAfter = _job.Database;
        int begin = _job.Reply.Bytes.Length;
        var data = new Dataset(Shards[0].View!, Shards[0].Head)
        {
            Database = _job.Database,
            Budgets = _job.Budgets,
            IgnoresLocks = true,
        };
        var runner = new CommandRunner(data, seed)
        {
            MostReplyBytes = begin + (long)maxReplyBytes,
            User = _job.User.IsUnlimited ? null : _job.User,
        };
        try
        {
            for (int i = 0; i < _job.Commands.Count; i++)
            {
                if (!TryRun(runner, _job.Commands[i], unixTime)) { return false; }
            }
        }
        catch (ReadStoppedException)
        {
            return false;
        }

        return _job.TryHold(_job.Reply.Bytes.Length - begin);
    }

    private static CommandSpec SpecOf(ReadOnlySpan<byte> name)
    {
        var words = new Arguments();
        words.Set(name.ToArray(), []);
        return CommandTable.Resolve(words)!;
    }

    private static bool RunsByKey(CommandSpec spec) => spec.Name is "mget" or "exists" or "touch";

    private bool TryRun(CommandRunner runner, Arguments words, long unixTime)
    {
        (CommandSpec spec, ReplyWriter reply) = (CommandTable.Resolve(words)!, _job.Reply);
        if (!RunsByKey(spec)) { return TryRunInShard(runner, spec, words, unixTime); }

        // The plan has judged the whole command, and its user need not have the right to GET.
        (AccessUser? user, runner.User) = (runner.User, null);
        (var one, bool counts, int count) = (new Arguments(), spec.Spread == SpreadForm.Sum, 0);
        if (!counts) { reply.Array(words.Count - 1); }
        for (int place = 1; place < words.Count; place++)
        {
            int begin = reply.Bytes.Length;
            one.SetPair(words, place);
            if (!TryRunInShard(runner, counts ? spec : Get, one, unixTime)) { return false; }
            if (!counts) { continue; }
            if (reply.Bytes.Written[begin..].StartsWith(":1"u8)) { count++; }
            reply.Bytes.Truncate(begin);
        }

        if (counts) { reply.Integer(count); }
        runner.User = user;
        return true;
    }

    private bool TryRunInShard(CommandRunner runner, CommandSpec spec, Arguments words, long unixTime)
    {
        (ReadShard shard, Dataset data) = (ShardOf(CommandSlot.Of(spec, words)), runner.Data);

        // A prepared transaction may have committed. Locks that have come and gone since the mark do not matter.
        if (shard.Head.HasLocks && KeyLocks.Blocks(shard.View!, spec, words)) { return false; }
        int begin = _job.Reply.Bytes.Length;
        data.Reopen(shard.Rows, shard.Head);
        data.SetTime(shard.Clock, unixTime);
        data.Memory.OverrideLimit(CommandMemory.MinLimit);
        runner.Run(words, spec, _job.Reply);
        shard.UsedSlots |= data.UsedSlots;
        _job.Looks = (_job.Looks.Found + data.Found, _job.Looks.Missed + data.Missed);
        return !data.NeedsLog && !shard.Rows.HasChanged && _job.Reply.Bytes.Written[begin] != (byte)'-';
    }

    private ReadShard ShardOf(int slot)
    {
        foreach (ReadShard shard in Shards)
        {
            if (shard.Group.Slots.Contains(slot)) { return shard; }
        }

        Shards.Add(new(_keyspace.GroupOf(slot)));
        return Shards[^1];
    }
}

/// <summary>One shard of a <see cref="PlainRead"/>. The door owns its views.</summary>
/// <param name="group">The shard.</param>
public sealed class ReadShard(KeyspaceGroup group)
{
    private const long MaxRowBytes = 256 * 1024; // It bounds the work that a draft may have to repeat.

    /// <summary>The shard.</summary>
    public KeyspaceGroup Group => group;

    /// <summary>The state that this member had applied before it requested any <see cref="View"/>.</summary>
    public IReadView? Mark { get; set; }

    /// <summary>The linearizable view.</summary>
    public IReadView? View { get; set; }

    /// <summary>The shard's clock, as that view has it.</summary>
    public long Clock { get; set; }

    /// <inheritdoc cref="Dataset.UsedSlots"/>
    public ulong UsedSlots { get; internal set; }

    internal StateHead Head { get; private set; } = null!;

    internal WatchedView Rows { get; private set; } = null!;

    /// <summary>Returns false if the shard has other slots, or the database was replaced after the mark.</summary>
    internal bool TryBegin(HeadCache heads, int database)
    {
        (IReadView mark, IReadView view) = (Mark!, View!);
        StateHead? before = heads.Read(mark);
        bool isSameEntry = view.AppliedIndex == mark.AppliedIndex;
        StateHead? head = isSameEntry ? before : heads.Read(view);
        if (before is null || head?.Origin is null || before.Slots != group.Slots || head.Slots != group.Slots)
        {
            return false;
        }

        // A flush or a swap writes no row of a key.
        (Head, Rows) = (head, new(view, MaxRowBytes) { After = mark.AppliedIndex });
        return isSameEntry || (before[database].Number == head[database].Number
            && WatchBook.CountSwaps(mark) == WatchBook.CountSwaps(view));
    }
}
