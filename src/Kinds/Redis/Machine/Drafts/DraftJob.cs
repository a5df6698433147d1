using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Machine;

/// <summary>Commands of one client, for a <see cref="Draft"/>. Each run replaces their replies.</summary>
/// <param name="commands">A part of a pipeline, or a transaction.</param>
/// <param name="reply">Gets the replies, after those that it has now.</param>
/// <param name="user">The client's user.</param>
public sealed class DraftJob(IReadOnlyList<Arguments> commands, ReplyWriter reply, AccessUser user)
{
    private const int MaxKeptBytes = 4096; // Thousands of jobs may wait for their next run.

    private readonly int _begin = reply.Bytes.Length;

    /// <summary>The commands.</summary>
    public IReadOnlyList<Arguments> Commands => commands;

    /// <summary>The watched keys of a transaction; null for a pipeline.</summary>
    public IReadOnlyList<PartStep.Watched>? Watched { get; init; }

    /// <summary>A part of the transaction API that has the commands. The reply then gets the part's results.</summary>
    public RedisPart? Part { get; init; }

    /// <summary>How <see cref="Part"/> has ended: Done, ConditionFailed or Invalid.</summary>
    public TransactionStatus PartStatus { get; internal set; }

    /// <summary>The budgets of its door.</summary>
    public RedisBudgets Budgets { get; init; } = RedisBudgets.Default;

    /// <summary>The client's database.</summary>
    public int Database { get; init; }

    /// <summary>See <see cref="CommandBatch.Origin"/>.</summary>
    public ulong Origin { get; init; }

    /// <summary>Gets the keys that scripts read, for client-side caching; null if the client does not ask.</summary>
    public HashSet<string>? ScriptReads { get; init; }

    /// <summary>Gets the commands that scripts call; null if no client runs MONITOR.</summary>
    public List<(int Database, Arguments Words)>? ScriptCalls { get; init; }

    /// <summary>
    /// Takes memory for what a run has counted for the job, if that needs no wait. Otherwise the run is too large.
    /// </summary>
    public Func<long, bool> TryHold { get; init; } = static _ => true;

    /// <summary>The client's database after the commands.</summary>
    public int DatabaseAfter { get; internal set; }

    /// <summary>The slot of the keys that the commands have used, as in <see cref="CommandSlot"/>.</summary>
    public int Slot { get; internal set; }

    /// <summary>True if a script has read keys.</summary>
    public bool HasScriptRead { get; internal set; }

    /// <inheritdoc cref="CommandRunner.MayHaveTakenJob"/>
    public bool MayHaveTakenJob { get; internal set; }

    /// <summary>The keys that reads have found and missed.</summary>
    public (int Found, int Missed) Looks { get; internal set; }

    /// <summary>What the user was refused.</summary>
    public List<AccessDenial> Denials { get; } = [];

    internal ReplyWriter Reply => reply;

    /// <summary>The user who has sent the commands.</summary>
    public AccessUser User => user;

    /// <summary>Removes the replies of the last run.</summary>
    public void Clear()
    {
        reply.Bytes.Truncate(_begin);
        if (reply.Bytes.Capacity > Math.Max(MaxKeptBytes, 2 * _begin))
        {
            byte[] earlier = reply.Bytes.ToArray();
            reply.Bytes.Clear(maxRetainedBytes: MaxKeptBytes);
            reply.Bytes.Raw(earlier);
        }

        reply.Allow(long.MaxValue);
        (Slot, HasScriptRead, MayHaveTakenJob, Looks) = (CommandSlot.None, false, false, default);
        Denials.Clear();
        ScriptReads?.Clear();
        ScriptCalls?.Clear();
    }
}
