using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>What a member of a group of the consumer protocol wants to read.</summary>
public sealed record ConsumerSubscription
{
    /// <summary>The maximum number of topics that a member names, and that its pattern matches.</summary>
    public const int MaxTopics = 20_000;

    /// <summary>That of a member of a classic group.</summary>
    public static ConsumerSubscription None { get; } = new();

    /// <summary>True if the member uses JoinGroup, SyncGroup and Heartbeat.</summary>
    public bool IsClassic { get; init; } = true;

    /// <summary>The member's rack, or empty. Assignors ignore it.</summary>
    public string Rack { get; init; } = "";

    /// <summary>The assignor that the member votes for, or empty.</summary>
    public string Assignor { get; init; } = "";

    /// <summary>The topics that the member names, in order.</summary>
    public ImmutableArray<string> Names { get; init; } = [];

    /// <summary>The member's regular expression, or empty.</summary>
    public string Pattern { get; init; } = "";

    /// <summary>The topics that a door has found for the member. See <see cref="ResolveTopics"/>.</summary>
    public ImmutableArray<string> Resolved { get; init; } = [];

    /// <summary>The door's hash of everything that <see cref="Resolved"/> depends on.</summary>
    public ulong Stamp { get; init; }

    /// <summary>The topics whose partitions the member may get, if they exist.</summary>
    public IEnumerable<string> Topics => IsClassic
        ? Names
        : Names.Where(static name => !IsChangeTopic(name)).Union(Resolved, StringComparer.Ordinal);

    /// <summary>Its approximate size.</summary>
    public long Bytes => Rack.Length + Pattern.Length + Names.Concat(Resolved).Sum(static name => name.Length + 16L);

    /// <summary>True for the name of a change topic.</summary>
    public static bool IsChangeTopic(string name) => name.StartsWith(TopicNames.Changes, StringComparison.Ordinal);

    /// <summary>Reads topic names, sorts them and drops duplicates.</summary>
    public static ImmutableArray<string> ReadNames(ref ByteReader reader)
    {
        var names = new SortedSet<string>(StringComparer.Ordinal);
        for (int left = reader.ReadCount(MaxTopics); left > 0 && !reader.Failed; left--) { names.Add(reader.Text()); }
        return [.. names];
    }

    /// <summary>Reads the row.</summary>
    public static ConsumerSubscription Read(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return new()
        {
            IsClassic = reader.Bool(),
            Rack = reader.Text(),
            Assignor = reader.Text(),
            Names = ReadNames(ref reader),
            Pattern = reader.Text(),
            Resolved = ReadNames(ref reader),
            Stamp = reader.U64(),
        };
    }

    /// <summary>Writes the row.</summary>
    public void Write(ByteWriter to)
    {
        to.Bool(IsClassic);
        to.Text(Rack);
        to.Text(Assignor);
        to.Texts(Names);
        to.Text(Pattern);
        to.Texts(Resolved);
        to.U64(Stamp);
    }
}
