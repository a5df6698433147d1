using System.Collections.Immutable;
using Quorate.Core;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.StateMachines.Transactions;

/// <summary>Which part's shard becomes the coordinator: the first one of the highest rank.</summary>
public enum PartRank
{
    /// <summary>Any other part.</summary>
    Ordinary,

    /// <summary>
    /// The part of an etcd keyspace. Unless it is the coordinator's, only Settle gives it a revision.
    /// </summary>
    Preferred,

    /// <summary>The part appends to a log. Unless it is the coordinator's, it locks the end of that log.</summary>
    Appends,

    /// <summary>The part takes no locks, so it must be the coordinator's. A transaction has at most one.</summary>
    Decides,
}

/// <summary>What one shard does in a transaction.</summary>
/// <param name="Shard">The shard. A transaction has one part for each of its shards.</param>
/// <param name="Payload">The conditions and operations with their sender, in the form of the shard's kind.</param>
public sealed record PlannedPart(ShardId Shard, ReadOnlyMemory<byte> Payload)
{
    /// <summary>Its claim to be the coordinator.</summary>
    public PartRank Rank { get; init; }

    /// <summary>The slot of its first key.</summary>
    public int Slot { get; init; }

    /// <summary>Its sender. That of the coordinator's part becomes the <see cref="ClientId.Owner"/>.</summary>
    public ulong Owner { get; init; }

    /// <summary>
    /// Says where its results belong in the request. It is stored with the results of a client id, because a split may
    /// divide the repeated request into other parts.
    /// </summary>
    public ReadOnlyMemory<byte> Label { get; init; }

    /// <inheritdoc cref="Prepare.Reservation"/>
    public Settlement? Reservation { get; init; }

    /// <summary>
    /// Null unless the planner has computed the payload and its results from what it has read. Then it is the payload
    /// of a reservation that keeps those keys unchanged, or empty if the part depends on none.
    /// </summary>
    public byte[]? Locks { get; init; }

    /// <summary>With <see cref="Locks"/>, the hashes of the keys for which the request takes turns.</summary>
    public ImmutableArray<ulong> WrittenKeys { get; init; } = [];
}

/// <summary>How an attempt, or a whole transaction, has ended.</summary>
/// <param name="Status">Done if it has committed. Of all other statuses only Unknown leaves that open.</param>
/// <param name="Results">
/// The results of all parts, the coordinator's first, or the details of a refusal. It is empty after a commit whose
/// first reply was lost, if the results were too large to keep.
/// </param>
public sealed record TransactionOutcome(TransactionStatus Status, ImmutableArray<PartResult> Results)
{
    /// <summary>True if an earlier request with the same id had this outcome.</summary>
    public bool IsRepeated { get; init; }

    /// <summary>True if the transaction has not begun, because too many others run or wait.</summary>
    public bool IsExcess { get; init; }

    /// <summary>True if nothing has happened, and another attempt may succeed.</summary>
    public bool IsTransient => Status is TransactionStatus.Moved or TransactionStatus.Wait or TransactionStatus.Conflict
        or TransactionStatus.Aborted or TransactionStatus.Unavailable or TransactionStatus.LacksMemory;
}

/// <summary>A command for one shard.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Command">The command.</param>
public readonly record struct ShardCommand(ShardId Shard, TransactionCommand Command)
{
    /// <summary>Decides whether a large reply is copied, given its size. If not, the status is Unknown.</summary>
    public Func<int, bool>? AdmitsReply { get; init; }
}

/// <summary>
/// The driver of one attempt, as a step function. The caller sends <see cref="Commands"/> in parallel and passes their
/// replies to <see cref="Advance"/>, until there are no more commands.
/// </summary>
public sealed class TransactionAttempt
{
    private readonly AttemptId _id;
    private readonly ulong _age;
    private readonly ClientId? _client;
    private readonly int? _resultLimit;
    private readonly RelayCursor? _cursor;
    private readonly bool _onlyPrepares;
    private readonly PlannedPart _coordinator;
    private readonly ImmutableArray<PlannedPart> _participants;
    private readonly Dictionary<ShardId, TransactionReply> _votes = [];
    private TransactionReply _claimed = new(TransactionStatus.Done);

    /// <summary>Begins an attempt.</summary>
    /// <param name="id">A new id.</param>
    /// <param name="age">The same for all attempts of the transaction; see <see cref="Prepare.Age"/>.</param>
    /// <param name="parts">At least one.</param>
    /// <param name="client">The request's id, if it has one.</param>
    /// <param name="resultLimit">See <see cref="Prepare.ResultLimit"/>.</param>
    /// <param name="claim">The <see cref="Claim"/> that must succeed before the decision, if one is needed.</param>
    /// <param name="cursor">See <see cref="Decide.Cursor"/>.</param>
    public TransactionAttempt(
        AttemptId id, ulong age, ImmutableArray<PlannedPart> parts, ClientId? client, int? resultLimit = null,
        ShardCommand? claim = null, RelayCursor? cursor = null)
    {
        (_id, _age, _client, _resultLimit, _cursor) = (id, age, client, resultLimit, cursor);
        _coordinator = CoordinatorOf(parts);
        _participants = parts.RemoveAll(part => part.Shard == _coordinator.Shard);
        Commands = [.. _participants.Select(PrepareOf)];
        if (claim is { } first) { Commands = Commands.Add(first); }
        if (Commands.IsEmpty) { Commands = Decision(TransactionStatus.Done); }
    }

    private TransactionAttempt(AttemptId id, ulong age, ImmutableArray<PlannedPart> parts)
    {
        (_id, _age, _coordinator, _participants, _onlyPrepares) = (id, age, parts[0], parts, true);
        Commands = [.. parts.Select(PrepareOf)];
    }

    /// <summary>The shards that have prepared their parts.</summary>
    public ImmutableArray<Participant> Prepared =>
        [.. Voted(TransactionStatus.Done).Select(part => new Participant(part.Shard, _votes[part.Shard].PreparedIn))];

    /// <summary>The commands of the next round; empty once the attempt is over.</summary>
    public ImmutableArray<ShardCommand> Commands { get; private set; }

    /// <summary>A shard that the next round asks again. The caller pauses first.</summary>
    public ShardId? WaitsFor { get; private set; }

    /// <summary>The outcome, once it is known. Only the round that settles the participants follows.</summary>
    public TransactionOutcome? Outcome { get; private set; }

    /// <summary>
    /// Begins an attempt that prepares all its parts and never commits. If its outcome is Done, the parts stay until
    /// another attempt takes them over (<see cref="Prepare.Reservation"/>), or a Settle discards them.
    /// </summary>
    public static TransactionAttempt Reserve(AttemptId id, ulong age, ImmutableArray<PlannedPart> parts) =>
        new(id, age, parts);

    /// <summary>Chooses the coordinator's part.</summary>
    public static PlannedPart CoordinatorOf(ImmutableArray<PlannedPart> parts) =>
        parts.MaxBy(static part => part.Rank)!;

    /// <summary>Takes the replies of a round.</summary>
    /// <param name="replies">One for each command, in the same order.</param>
    /// <param name="mayWait">False once the request's time has run out.</param>
    public void Advance(IReadOnlyList<TransactionReply> replies, bool mayWait)
    {
        WaitsFor = null;
        switch (Commands[0].Command)
        {
            case Prepare or Claim:
                for (int i = 0; i < replies.Count; i++)
                {
                    if (Commands[i].Command is Claim) { _claimed = replies[i]; }
                    else { _votes[Commands[i].Shard] = replies[i]; }
                }

                CountVotes(mayWait);
                break;
            case Decide decide:
                Decided(decide, replies[0], mayWait);
                break;
            case Resolve:
                Resolved(replies[0], mayWait);
                break;
            default:
                Settled(replies);
                break;
        }
    }

    // A shard that has not judged the sender's rights comes before a false condition, because the coordinator may
    // answer that one with the stored results of all parts.
    internal static int Precedence(TransactionStatus vote) => vote switch
    {
        TransactionStatus.Denied => 0,
        TransactionStatus.NoSpace => 1,
        TransactionStatus.Displaced => 3,
        TransactionStatus.Invalid => 4,
        TransactionStatus.ConditionFailed => 5,
        TransactionStatus.Conflict => 6,
        TransactionStatus.Wait => 7,
        TransactionStatus.LacksMemory => 8, // It comes last, so that the driver learns the sizes of all parts.
        TransactionStatus.Done => 9,
        _ => 2,
    };

    internal static IEnumerable<PartResult> Labeled(PlannedPart part, TransactionReply reply) =>
        reply.Results.Select(result => result with { Label = part.Label });

    private ShardCommand PrepareOf(PlannedPart part) =>
        new(part.Shard, new Prepare(_id, _age, _coordinator.Shard, part.Payload)
        {
            ResultLimit = part.Locks is null ? _resultLimit : null,
            Reservation = part.Reservation,
        });

    private IEnumerable<PlannedPart> Voted(TransactionStatus status) =>
        _participants.Where(part => _votes[part.Shard].Status == status);

    private ImmutableArray<PartResult> ResultsOf(TransactionStatus status) =>
        [.. Voted(status).SelectMany(part => Labeled(part, _votes[part.Shard]))];

    private void CountVotes(bool mayWait)
    {
        TransactionStatus vote =
            _participants.Select(part => _votes[part.Shard].Status).Append(_claimed.Status).MinBy(Precedence);
        bool isRefusal = vote is TransactionStatus.ConditionFailed or TransactionStatus.Invalid;

        if (vote == TransactionStatus.Done && _onlyPrepares)
        {
            (Outcome, Commands) = (new(vote, []), []);
        }
        else if (vote == TransactionStatus.Done || (isRefusal && _client is not null))
        {
            // A condition may be false because an earlier attempt of the id has committed, or one may still commit.
            Commands = Decision(vote);
        }
        else if (vote == TransactionStatus.Wait && mayWait)
        {
            Commands = [.. Voted(vote).Select(PrepareOf)];
            WaitsFor = Commands[0].Shard;
        }
        else if (vote == TransactionStatus.Displaced)
        {
            Abort(new(vote, _claimed.Results));
        }
        else
        {
            Abort(new(vote == TransactionStatus.Unknown ? TransactionStatus.Unavailable : vote, ResultsOf(vote)));
        }
    }

    private ImmutableArray<ShardCommand> Decision(TransactionStatus vote) =>
    [
        new(_coordinator.Shard, new Decide(_id, _age, _coordinator.Payload)
        {
            Participants = Prepared,
            Reservation = _coordinator.Reservation,
            Client = _client is { } id
                ? new(
                    id with { Owner = _coordinator.Owner }, _coordinator.Slot, _coordinator.Label, vote,
                    PartResult.Kept(ResultsOf(vote)))
                : null,
            Cursor = _cursor,
        }),
    ];

    private void Decided(Decide decide, TransactionReply reply, bool mayWait)
    {
        if (reply.IsRepeated)
        {
            bool isFirst = reply.Status != TransactionStatus.Done && reply.Status == decide.Client?.Vote;
            Abort(new(reply.Status, reply.Results) { IsRepeated = !isFirst });
        }
        else if (reply.Status == TransactionStatus.Done)
        {
            Commit(reply);
        }
        else if (reply.Status == TransactionStatus.Unknown)
        {
            Commands = [new(_coordinator.Shard, new Resolve(_id))];
        }
        else if (reply.Status == TransactionStatus.Wait && mayWait)
        {
            WaitsFor = _coordinator.Shard;
        }
        else
        {
            Abort(new(reply.Status, [.. Labeled(_coordinator, reply)]));
        }
    }

    private void Resolved(TransactionReply reply, bool mayWait)
    {
        if (reply.Status == TransactionStatus.Done)
        {
            Commit(reply);
        }
        else if (reply.Status == TransactionStatus.Aborted)
        {
            Abort(new(TransactionStatus.Aborted, []), isFenced: true);
        }
        else if (reply.Status != TransactionStatus.Forgotten && mayWait)
        {
            WaitsFor = _coordinator.Shard;
        }
        else
        {
            // Recovery settles the participants, or has done so while this process was paused.
            (Outcome, Commands) = (new(TransactionStatus.Unknown, []), []);
        }
    }

    private void Commit(TransactionReply reply)
    {
        Outcome = new(
            TransactionStatus.Done,
            reply.Results.IsEmpty ? [] : [.. Labeled(_coordinator, reply), .. ResultsOf(TransactionStatus.Done)]);
        Commands = [.. reply.Participants.Select(one => SettleOf(one.Shard, one.PreparedIn))];
    }

    private void Abort(TransactionOutcome outcome, bool isFenced = false)
    {
        Outcome = outcome;
        Commands = [.. Voted(TransactionStatus.Done).Concat(Voted(TransactionStatus.Unknown))
            .Select(part => SettleOf(part.Shard, isFenced ? Settlement.Fenced : LogIndex.Zero))];
    }

    private ShardCommand SettleOf(ShardId shard, LogIndex preparedIn) => new(shard, new Settle([new(_id, preparedIn)]));

    // Only Settle gives a participant's part its revision.
    private void Settled(IReadOnlyList<TransactionReply> replies)
    {
        Commands = [];
        if (Outcome is not { Status: TransactionStatus.Done, IsRepeated: false, Results.IsEmpty: false } done)
        {
            return;
        }

        Outcome = done with
        {
            Results = [.. done.Results.Select((result, place) =>
                place > 0 && replies[place - 1].Results is [var settled]
                    ? result with { Revision = settled.Revision }
                    : result)],
        };
    }
}
