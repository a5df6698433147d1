using Quorate.Doors.Transactions;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Commands of one session that run across slots, from the queue to their result.</summary>
internal sealed class CrossSlotJob
{
    /// <summary>The first allowance. A draft takes memory only for what it has used of it.</summary>
    public const int FreeBytes = 256 * 1024;

    /// <summary>Describes commands.</summary>
    /// <param name="draft">The commands, and where their replies go.</param>
    /// <param name="allowance">See <see cref="DraftOptions.Allowance"/>.</param>
    public CrossSlotJob(DraftJob draft, long allowance)
    {
        (Draft, Allowance) = (draft, allowance);
        MayWrite = draft.Watched is { Count: > 0 };
        int count = 0;
        foreach (Arguments words in draft.Commands)
        {
            CommandSpec spec = CommandTable.Resolve(words)!;
            HasScripts |= spec.HasAny(CommandTraits.Scripting);
            UsesAllShards |= spec.Keys.IsEmpty && spec.Spread is not (SpreadForm.Whole or SpreadForm.First);
            MayWrite |= RedisSession.MayWrite(spec, words, view: null);
            IsSimple &= IsSimpleCommand(spec);
            IsBrief &= draft.User.IsFast(spec) && (count += words.Count) <= PendingBatch.MaxBrief;
        }

        IsReaderScript = HasScripts && draft.User.OnlyReads;
        MayWrite &= !IsReaderScript;
    }

    /// <summary>The commands, and where their replies go.</summary>
    public DraftJob Draft { get; }

    /// <summary>See <see cref="DraftOptions.Allowance"/>.</summary>
    public long Allowance { get; }

    /// <summary>The commands as the client has sent them, if another member may run them.</summary>
    public IReadOnlyList<Arguments>? Sent { get; init; }

    /// <summary>The turn that has brought it from another member, or null.</summary>
    public GuestTurn? Guest { get; init; }

    /// <summary>The hashes of the keys for which it takes turns with other jobs.</summary>
    public ulong[] Keys => field ??= MayWrite ? KeysOf(Draft) : [];

    /// <summary>Returns true if it would pop for a client that has closed. Default: null, it never does.</summary>
    public Func<bool>? IsAbandoned { get; init; }

    /// <summary>True if a command runs or manages scripts.</summary>
    public bool HasScripts { get; }

    /// <summary>True if it has a script of a user who only reads. It takes no turn, so no writer waits.</summary>
    public bool IsReaderScript { get; }

    /// <summary>True if a command concerns every shard, as DBSIZE and FLUSHDB do.</summary>
    public bool UsesAllShards { get; }

    /// <summary>False if its commands only read.</summary>
    public bool MayWrite { get; }

    /// <summary>True if its commands take so little time that any thread may run them.</summary>
    public bool IsBrief { get; } = true;

    /// <summary>True if its commands use only the keys that they name, and their words bound their work.</summary>
    public bool IsSimple { get; } = true;

    /// <summary>True if it can share a transaction with other jobs. A broken WATCH would abort them all.</summary>
    public bool MayShare => Allowance <= FreeBytes && Draft.Watched is null or [] && !BulkWrite.Takes(Draft);

    /// <summary>Completes when the shards have applied its transaction, or the wait for that has ended.</summary>
    public Task Settled { get; set; } = Task.CompletedTask;

    /// <summary>The transaction that this member has run for it, if any.</summary>
    public ReservingTransaction? Transaction { get; set; }

    private static bool IsSimpleCommand(CommandSpec spec) =>
        spec.Name is "set" or "setex" or "psetex" or "mset" or "msetnx" or "del" or "multi" or "exec"
        || ((spec.Flags & CommandFlags.Fast) != 0 && !spec.Keys.IsEmpty && !spec.HasAny(CommandTraits.Publishes));

    // A script without keys competes with its own other calls.
    private static ulong[] KeysOf(DraftJob job)
    {
        var keys = new HashSet<ulong>();
        foreach (PartStep.Watched watched in job.Watched ?? []) { keys.Add(MurmurHash.Compute(watched.Key.Span)); }
        foreach (Arguments words in job.Commands)
        {
            CommandSpec spec = CommandTable.Resolve(words)!;
            List<(int Place, KeyPlaces Keys)> declared = CommandKeys.Of(spec, words);
            foreach ((int place, _) in declared) { keys.Add(MurmurHash.Compute(words[place])); }
            if (declared.Count == 0 && ScriptRoutes.Concerns(spec)) { keys.Add(MurmurHash.Compute(words[1])); }
        }

        return [.. keys];
    }
}
