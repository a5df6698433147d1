using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>What a member says in a <see cref="ConsumerHeartbeat"/>. A null means that nothing has changed.</summary>
/// <param name="Who">The member. Its generation is the member epoch, or one of the constants here.</param>
public sealed record ConsumerReport(MemberClaim Who)
{
    /// <summary>The epoch with which a member joins.</summary>
    public const int Joins = 0;

    /// <summary>The epoch with which a member leaves.</summary>
    public const int Leaves = -1;

    /// <summary>The epoch with which a static member leaves and keeps its partitions.</summary>
    public const int StepsAway = -2;

    /// <summary>The client id. Only a join needs it.</summary>
    public string ClientId { get; init; } = "";

    /// <summary>The client's address. Only a join needs it.</summary>
    public string Host { get; init; } = "";

    /// <summary>The milliseconds that the member may take to revoke partitions; -1 if unchanged.</summary>
    public int RebalanceTimeout { get; init; } = -1;

    /// <summary>
    /// The session timeout that a consumer of <c>/v1/messages</c> has chosen, in milliseconds; null for that of the
    /// group. It needs <see cref="FeatureLevel.CustomSessionTimeouts"/>.
    /// </summary>
    public int? SessionTimeout { get; init; }

    /// <summary>The member's rack.</summary>
    public string? Rack { get; init; }

    /// <summary>The assignor that the member votes for.</summary>
    public string? Assignor { get; init; }

    /// <summary>The regular expression that the member subscribes to.</summary>
    public string? Pattern { get; init; }

    /// <summary>The topics that the member subscribes to.</summary>
    public ImmutableArray<string>? Names { get; init; }

    /// <summary>The partitions that the member owns, in the form of <see cref="GroupPartition.AsReported"/>.</summary>
    public ImmutableArray<GroupPartition>? Owned { get; init; }

    /// <summary>Reads it from a command.</summary>
    public static ConsumerReport Read(ref ByteReader reader) => new(MemberClaim.Read(ref reader))
    {
        ClientId = reader.Text(),
        Host = reader.Text(),
        RebalanceTimeout = reader.VarInt32(),
        Rack = reader.Bool() ? reader.Text() : null,
        Assignor = reader.Bool() ? reader.Text() : null,
        Pattern = reader.Bool() ? reader.Text() : null,
        Names = reader.Bool() ? ConsumerSubscription.ReadNames(ref reader) : null,
        Owned = reader.Bool() ? GroupPartition.ReadList(ref reader) : null,
        SessionTimeout = reader.Remaining > 0 ? reader.ReadCount(int.MaxValue) : null,
    };

    /// <summary>Writes it to a command.</summary>
    public void Write(ByteWriter to)
    {
        Who.Write(to);
        to.Text(ClientId);
        to.Text(Host);
        to.VarInt(RebalanceTimeout);
        foreach (string? text in (ReadOnlySpan<string?>)[Rack, Assignor, Pattern])
        {
            to.Bool(text is not null);
            if (text is not null) { to.Text(text); }
        }

        to.Bool(Names.HasValue);
        if (Names is { } names) { to.Texts(names); }
        to.Bool(Owned.HasValue);
        if (Owned is { } owned) { GroupPartition.WriteList(to, owned); }
        if (SessionTimeout is { } timeout) { to.VarUInt((ulong)timeout); }
    }

    /// <summary>Returns the subscription with the reported changes; null if the report does not touch it.</summary>
    public ConsumerSubscription? Change(ConsumerSubscription before)
    {
        if (Rack is null && Assignor is null && Pattern is null && !Names.HasValue) { return null; }
        ConsumerSubscription kept = Who.Generation == Joins ? ConsumerSubscription.None : before;
        (ImmutableArray<string> names, string pattern) = (Names ?? kept.Names, Pattern ?? kept.Pattern);

        // The stamp is 0, so a door resolves the topics again. Until then, the member keeps those that it has.
        return new()
        {
            IsClassic = false,
            Rack = Rack ?? kept.Rack,
            Assignor = Assignor ?? kept.Assignor,
            Names = names,
            Pattern = pattern,
            Resolved = pattern.Length > 0 ? before.Resolved : [.. before.Resolved.Intersect(names)],
        };
    }
}
