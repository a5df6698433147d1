using System.Globalization;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Replication;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Rpc;

/// <summary>How fresh a caller wants what he reads, by metadata, HTTP header or port. Who has said so himself is told what he was given.</summary>
internal sealed class ReadWish
{
    /// <summary>gRPC metadata and HTTP header of a request.</summary>
    public const string Header = "quorate-read";

    /// <summary>gRPC trailer and HTTP header of its answer.</summary>
    public const string AnswerHeader = "quorate-served";

    private const string Session = "session=";
    private const int MostQuoted = 64;

    private readonly Action<string>? _tell;
    private readonly ReadLevel _level;
    private readonly long? _revision; // Of a session that has seen one keyspace, by the number that every answer has in its header.

    private ReadWish(string text, Action<string> tell)
    {
        _tell = tell;
        bool isRead = !text.StartsWith(Session, StringComparison.Ordinal) ? ReadLevelText.TryParse(text, out _level)
            : TryReadRevision(text.AsSpan(Session.Length), out _revision) || TryReadToken(text[Session.Length..], out _level);
        if (!isRead) { Objection = RpcErrors.NoReadLevel(text.Length <= MostQuoted ? text : text[..MostQuoted] + "..."); }
    }

    private ReadWish(in ReadLevel level) => _level = level;

    /// <summary>Why the request cannot be served; null if it can.</summary>
    public RpcError? Objection { get; }

    /// <summary>True if what the answer was is told.</summary>
    public bool IsTold => _tell is not null;

    /// <summary>What a request wishes; null: nothing special.</summary>
    /// <param name="header">The request's own; null: it has none.</param>
    /// <param name="port">What the port is for, if that is anything special.</param>
    /// <param name="tell">Takes what the caller is told; the last one counts.</param>
    public static ReadWish? Of(string? header, ReadLevel? port, Action<string> tell) =>
        header is not null ? new(header, tell) : port is { } level ? new(level) : null;

    /// <summary>How fresh a read of an etcd keyspace must be.</summary>
    public ReadLevel LevelOf(ShardId shard) =>
        _revision is { } revision ? ReadLevel.Session(SessionToken.Empty.With(shard, (ulong)revision), RevisionOf) : _level;

    /// <summary>Tells who has answered, and what he has read or written.</summary>
    /// <param name="member">Who.</param>
    /// <param name="served">How fresh it was; null if nothing was read.</param>
    /// <param name="shard">Of which shard.</param>
    /// <param name="revision">The revision that it shows; 0 if it has none.</param>
    public void Tell(NodeId member, ServedLevel? served, ShardId shard, long revision)
    {
        string level = served switch
        {
            null => "",
            { Kind: ReadKind.Linearizable } => "level=linearizable; ",
            { Kind: ReadKind.Session } => "level=session; ",
            { Kind: ReadKind.Bounded, Staleness: var age } => string.Create(CultureInfo.InvariantCulture, $"level=bounded; age-ms={age}; "),
            { Kind: ReadKind.BoundedEntries, Staleness: var entries } => string.Create(CultureInfo.InvariantCulture, $"level=bounded; entries={entries}; "),
            _ => "level=any; ",
        };
        string token = revision == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"; token={shard.Value}:{revision}");
        _tell?.Invoke(string.Create(CultureInfo.InvariantCulture, $"{level}member={member.Value:x}{token}"));
    }

    private static ulong RevisionOf(IReadView view) => (ulong)KvQueries.CurrentRevision(view);

    private static bool TryReadRevision(ReadOnlySpan<char> text, out long? revision)
    {
        bool isNumber = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number);
        revision = isNumber ? number : null;
        return isNumber;
    }

    // SHARD:REVISION of each keyspace that was seen, separated by commas; at the end * if there are others.
    private static bool TryReadToken(string text, out ReadLevel level)
    {
        level = default;
        string[] parts = text.Split(',');
        bool isComplete = parts[^1] != "*";
        if (parts.Length > SessionToken.MaxShards + 1) { return false; }
        SessionToken token = new([], isComplete);
        foreach (string part in isComplete ? parts : parts[..^1])
        {
            int colon = part.IndexOf(':', StringComparison.Ordinal);
            if (colon < 0
                || !ulong.TryParse(part.AsSpan(0, colon), NumberStyles.None, CultureInfo.InvariantCulture, out ulong shard)
                || !long.TryParse(part.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out long revision))
            {
                return false;
            }

            token = token.With(new(shard), (ulong)revision);
        }

        level = ReadLevel.Session(token, RevisionOf);
        return true;
    }
}
