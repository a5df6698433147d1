using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Traces;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>Translates between the JSON of <c>POST /v1/transactions</c> and the parts of one kind's machine.</summary>
internal interface IPartPlanner
{
    /// <summary>True if the shards do not check the sender's rights again, so the view must be linearizable.</summary>
    bool NeedsFreshView => false;

    /// <summary>
    /// Divides what a request asks of one keyspace among the keyspace's shards. It runs on a member that holds the
    /// first shard, which need not have a port for the keyspace.
    /// </summary>
    /// <param name="view">The first shard. If a local view leads to a refusal, the caller tries a linearizable
    /// one.</param>
    /// <param name="request">What is asked.</param>
    /// <exception cref="PartRefusedException">The request is malformed, or its sender may not make it.</exception>
    ImmutableArray<ShardPlan> Plan(IReadView view, PartRequest request);

    /// <summary>
    /// Returns the keys or the container that an operation names, for the audit log. The operation is an array of at
    /// least two elements, and may be malformed otherwise. Default: its second element.
    /// </summary>
    IEnumerable<JsonElement> NamesIn(JsonElement operation) => [operation[1]];

    /// <summary>
    /// True if an operation that has been planned only reads. The kind then needs an <see cref="IPartReader"/>.
    /// </summary>
    bool OnlyReads(JsonElement operation) => false;

    /// <summary>
    /// Translates the results of a part: one value for each of its <see cref="ShardPlan.Operations"/>.
    /// </summary>
    IEnumerable<JsonNode?> ResultsOf(ReadOnlyMemory<byte> results);
}

/// <summary>What a request asks of one keyspace.</summary>
/// <param name="Keyspace">The keyspace.</param>
/// <param name="Conditions">The elements of "if".</param>
/// <param name="Operations">The elements of "then". Each is an array that begins with a string.</param>
internal sealed record PartRequest(
    Keyspace Keyspace, ImmutableArray<JsonElement> Conditions, ImmutableArray<JsonElement> Operations)
{
    private const int MaxQuoted = 64;

    /// <summary>The sender, if a token or a certificate names one of the users that every kind has.</summary>
    public KvCaller? Caller { get; init; }

    /// <summary>A login for the kind's <c>ProtocolUsers</c>, which the planner must check.</summary>
    public (string User, string Password)? ProtocolLogin { get; init; }

    /// <summary>The client's IP address, for access rules that name hosts.</summary>
    public string ClientHost { get; init; } = "";

    /// <summary>A number that is the same whenever the request is repeated, for choosing a partition.</summary>
    public ulong Seed { get; init; }

    /// <summary>
    /// The trace that records and messages continue, if there is one. It can differ when the request is repeated.
    /// </summary>
    public TraceHeaders? Trace { get; init; }

    /// <summary>True if the operations carry the events of another keyspace, and no client wrote them.</summary>
    public bool IsRelayed { get; init; }

    /// <summary>True if the driver has reserved the <see cref="PlannedPart.Locks"/> of the last plan.</summary>
    public bool IsReserved { get; init; }

    /// <summary>The feature level that all members have.</summary>
    public int Level { get; init; } = FeatureLevel.Newest;

    /// <summary>Quotes a client's text, and cuts it if it is long.</summary>
    public static string Quote(string text) => text.Length <= MaxQuoted
        ? $"'{text}'"
        : $"'{text[..(char.IsHighSurrogate(text[MaxQuoted - 1]) ? MaxQuoted - 1 : MaxQuoted)]}...'";
}

/// <summary>The part of one shard.</summary>
/// <param name="Part">The part, without a label.</param>
/// <param name="Conditions">The positions of its conditions in the <see cref="PartRequest"/>.</param>
/// <param name="Operations">The positions of its operations.</param>
internal sealed record ShardPlan(PlannedPart Part, ImmutableArray<int> Conditions, ImmutableArray<int> Operations);

/// <summary>A planner refuses a request.</summary>
/// <param name="message">A sentence for the client.</param>
/// <param name="status">Invalid, Denied or NoSpace.</param>
internal sealed class PartRefusedException(string message, TransactionStatus status = TransactionStatus.Invalid)
    : Exception(message)
{
    public TransactionStatus Status => status;

    /// <summary>True if the <see cref="PartRequest.ProtocolLogin"/> is wrong, which the audit log records.</summary>
    public bool IsLoginFailure { get; init; }

    /// <summary>True if the part exceeds the size limit of a whole transaction.</summary>
    public bool IsTooLarge { get; init; }
}
