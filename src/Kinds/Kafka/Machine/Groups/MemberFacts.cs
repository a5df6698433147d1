using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>The rows of a member. What changes often is small.</summary>
public enum MemberPart : byte
{
    /// <summary><see cref="MemberFacts"/>.</summary>
    Facts = 0,

    /// <summary><see cref="MemberStanding"/>.</summary>
    Standing = 1,

    /// <summary>What the leader gave it, as it came.</summary>
    Assignment = 2,

    /// <summary><see cref="ConsumerSubscription"/>, in a group of the consumer protocol.</summary>
    Subscription = 3,

    /// <summary><see cref="ConsumerProgress"/>, in a group of the consumer protocol.</summary>
    Progress = 4,
}

/// <summary>What a member says when it joins.</summary>
/// <param name="Id">The id that it was given; empty if it has none yet.</param>
/// <param name="Instance">The name under which it finds its place again when it comes back without an id; null if it has none.</param>
/// <param name="ClientId">What the client calls itself.</param>
/// <param name="Host">Where it is.</param>
/// <param name="SessionTimeout">Milliseconds of silence after which it is put out.</param>
/// <param name="RebalanceTimeout">Milliseconds that it may take to join anew.</param>
/// <param name="Protocols">The ways of sharing that it knows, best first. Empty: it was given an id and has not come back with it.</param>
public sealed record MemberFacts(
    string Id, string? Instance, string ClientId, string Host, int SessionTimeout, int RebalanceTimeout, ImmutableArray<GroupProtocol> Protocols)
{
    /// <summary>It has an id, and no place yet.</summary>
    public bool IsPromised => Protocols.IsEmpty;

    /// <summary>Bytes that it takes, about.</summary>
    internal long Bytes => 200 + Id.Length + ClientId.Length + (Instance?.Length ?? 0) + Protocols.Sum(static protocol => (long)protocol.Metadata.Length);

    /// <summary>Whether it knows a way of sharing.</summary>
    public bool Knows(string protocol) => Protocols.Any(known => known.Name == protocol);

    /// <summary>What it says for a way of sharing; nothing if it does not know that.</summary>
    public ReadOnlyMemory<byte> MetadataFor(string protocol) => Protocols.FirstOrDefault(known => known.Name == protocol).Metadata;

    /// <summary>Reads them from a row or a command.</summary>
    public static MemberFacts Read(ref ByteReader reader)
    {
        string id = reader.Text();
        string? instance = reader.Bool() ? reader.Text() : null;
        string clientId = reader.Text();
        string host = reader.Text();
        int sessionTimeout = reader.VarInt32();
        int rebalanceTimeout = reader.VarInt32();
        var protocols = ImmutableArray.CreateBuilder<GroupProtocol>();
        for (int left = reader.ReadCount(reader.Remaining); left > 0; left--) { protocols.Add(new(reader.Text(), reader.Bytes().ToArray())); }
        return new(id, instance, clientId, host, sessionTimeout, rebalanceTimeout, protocols.ToImmutable());
    }

    /// <summary>Writes them.</summary>
    public void Write(ByteWriter to)
    {
        to.Text(Id);
        to.Bool(Instance is not null);
        if (Instance is not null) { to.Text(Instance); }
        to.Text(ClientId);
        to.Text(Host);
        to.VarInt(SessionTimeout);
        to.VarInt(RebalanceTimeout);
        to.VarUInt((ulong)Protocols.Length);
        foreach (GroupProtocol protocol in Protocols)
        {
            to.Text(protocol.Name);
            to.Bytes(protocol.Metadata.Span);
        }
    }
}

/// <summary>A way of sharing, and what a member says for it: nobody but clients reads that.</summary>
/// <param name="Name">The clients' name for it: <c>range</c>, <c>cooperative-sticky</c>...</param>
/// <param name="Metadata">As it came.</param>
public readonly record struct GroupProtocol(string Name, ReadOnlyMemory<byte> Metadata)
{
    /// <summary>By content.</summary>
    public bool Equals(GroupProtocol other) => Name == other.Name && Metadata.Span.SequenceEqual(other.Metadata.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => Metadata.Length;
}

/// <summary>What changes of a member with each sign of life: a few bytes.</summary>
/// <param name="Deadline">When it is put out, by the shard's clock in milliseconds.</param>
/// <param name="Joined">The last generation that it has joined for.</param>
/// <param name="Synced">The last generation of which it has asked for its part.</param>
public readonly record struct MemberStanding(long Deadline, int Joined, int Synced)
{
    /// <summary>Deadlines from this one on never come. They are the tickets of <see cref="WatchMember"/>.</summary>
    internal const long FirstTicket = 1L << 61;

    /// <summary>True while the leader keeps the member's session in its memory.</summary>
    public bool IsWatched => Deadline >= FirstTicket;

    /// <summary>Reads the row.</summary>
    public static MemberStanding Read(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return new((long)reader.VarUInt(), (int)reader.VarUInt(), (int)reader.VarUInt());
    }

    /// <summary>Writes the row.</summary>
    public void Write(ByteWriter to)
    {
        to.VarUInt((ulong)Deadline);
        to.VarUInt((ulong)Joined);
        to.VarUInt((ulong)Synced);
    }
}
