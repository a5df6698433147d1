namespace Quorate.Core;

/// <summary>
/// The id of a cluster member. It is never reused: a node that has lost its disk rejoins with a new id.
/// </summary>
/// <param name="Value">The id. The value 0 is reserved, and means "no node".</param>
public readonly record struct NodeId(ulong Value) : IComparable<NodeId>
{
    /// <summary>No node.</summary>
    public static readonly NodeId None;

    /// <inheritdoc/>
    public int CompareTo(NodeId other) => Value.CompareTo(other.Value);

    /// <inheritdoc/>
    public override string ToString() => $"member {Value:x}";
}

/// <summary>The id of a cluster, which all its nodes share. A node rejects peers from another cluster.</summary>
/// <param name="Value">The id, which is never 0.</param>
public readonly record struct ClusterId(ulong Value)
{
    /// <inheritdoc/>
    public override string ToString() => $"cluster {Value:x}";
}

/// <summary>The id of a shard: one Raft group and the keys that it stores.</summary>
/// <param name="Value">The id, which is never 0.</param>
public readonly record struct ShardId(ulong Value) : IComparable<ShardId>
{
    /// <summary>
    /// The shard that every cluster has. It stores the keyspace <c>default</c>, and also the member and keyspace
    /// records until they move to <see cref="Cluster"/>.
    /// </summary>
    public static readonly ShardId First = new(1);

    /// <summary>
    /// The shard for the cluster's metadata, which takes over the member and keyspace records from <see cref="First"/>.
    /// Its id is higher than the id of any ordinary shard.
    /// </summary>
    public static readonly ShardId Cluster = new(1UL << 40);

    /// <inheritdoc/>
    public int CompareTo(ShardId other) => Value.CompareTo(other.Value);

    /// <inheritdoc/>
    public override string ToString() => $"shard {Value}";
}

/// <summary>
/// The id of a replica of a shard. It is never reused within the shard, so an old vote cannot count for a new replica.
/// </summary>
/// <param name="Value">The id. The value 0 is reserved, and means "no replica".</param>
public readonly record struct ReplicaId(ulong Value) : IComparable<ReplicaId>
{
    /// <summary>No replica: no vote was cast, or no leader is known.</summary>
    public static readonly ReplicaId None;

    /// <summary>True for <see cref="None"/>.</summary>
    public bool IsNone => Value == 0;

    /// <inheritdoc/>
    public int CompareTo(ReplicaId other) => Value.CompareTo(other.Value);

    /// <summary>Orders by value.</summary>
    public static bool operator <(ReplicaId left, ReplicaId right) => left.Value < right.Value;

    /// <summary>Orders by value.</summary>
    public static bool operator >(ReplicaId left, ReplicaId right) => left.Value > right.Value;

    /// <summary>Orders by value.</summary>
    public static bool operator <=(ReplicaId left, ReplicaId right) => left.Value <= right.Value;

    /// <summary>Orders by value.</summary>
    public static bool operator >=(ReplicaId left, ReplicaId right) => left.Value >= right.Value;

    /// <inheritdoc/>
    public override string ToString() => IsNone ? "none" : $"{Value:x}";
}

/// <summary>A Raft term (Raft paper, 5.1). The term is 0 before the first election.</summary>
/// <param name="Value">The term number.</param>
public readonly record struct Term(ulong Value) : IComparable<Term>
{
    /// <summary>The term before the first election.</summary>
    public static readonly Term Zero;

    /// <summary>The term after this one.</summary>
    public Term Next => new(checked(Value + 1));

    /// <inheritdoc/>
    public int CompareTo(Term other) => Value.CompareTo(other.Value);

    /// <summary>Orders by value.</summary>
    public static bool operator <(Term left, Term right) => left.Value < right.Value;

    /// <summary>Orders by value.</summary>
    public static bool operator >(Term left, Term right) => left.Value > right.Value;

    /// <summary>Orders by value.</summary>
    public static bool operator <=(Term left, Term right) => left.Value <= right.Value;

    /// <summary>Orders by value.</summary>
    public static bool operator >=(Term left, Term right) => left.Value >= right.Value;

    /// <inheritdoc/>
    public override string ToString() => $"{Value}";
}

/// <summary>
/// An index in a shard's log. The first entry has index 1, and 0 is the position before the first entry.
/// </summary>
/// <param name="Value">The index. Entries are numbered without gaps.</param>
public readonly record struct LogIndex(ulong Value) : IComparable<LogIndex>
{
    /// <summary>The index before the first entry.</summary>
    public static readonly LogIndex Zero;

    /// <summary>The index after this one.</summary>
    public LogIndex Next => new(checked(Value + 1));

    /// <summary>The preceding index. It must not be read on <see cref="Zero"/>.</summary>
    public LogIndex Previous => new(checked(Value - 1));

    /// <inheritdoc/>
    public int CompareTo(LogIndex other) => Value.CompareTo(other.Value);

    /// <summary>The smaller of two indexes.</summary>
    public static LogIndex Min(LogIndex left, LogIndex right) => left.Value < right.Value ? left : right;

    /// <summary>The larger of two indexes.</summary>
    public static LogIndex Max(LogIndex left, LogIndex right) => left.Value > right.Value ? left : right;

    /// <summary>Advances an index by a number of entries.</summary>
    public static LogIndex operator +(LogIndex index, int count) => new(checked(index.Value + (ulong)count));

    /// <summary>The distance between two indexes. The left index must not be smaller than the right index.</summary>
    public static long operator -(LogIndex left, LogIndex right) => checked((long)(left.Value - right.Value));

    /// <summary>Orders by value.</summary>
    public static bool operator <(LogIndex left, LogIndex right) => left.Value < right.Value;

    /// <summary>Orders by value.</summary>
    public static bool operator >(LogIndex left, LogIndex right) => left.Value > right.Value;

    /// <summary>Orders by value.</summary>
    public static bool operator <=(LogIndex left, LogIndex right) => left.Value <= right.Value;

    /// <summary>Orders by value.</summary>
    public static bool operator >=(LogIndex left, LogIndex right) => left.Value >= right.Value;

    /// <inheritdoc/>
    public override string ToString() => $"{Value}";
}
