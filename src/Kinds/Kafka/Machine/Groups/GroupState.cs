using Quorate.Core;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>How far the members of a group are with sharing what there is to do.</summary>
public enum GroupPhase : byte
{
    /// <summary>There is nobody.</summary>
    Empty = 0,

    /// <summary>The first have come; for a moment the group waits for others that start with them.</summary>
    Gathering = 1,

    /// <summary>It waits for its members to join anew.</summary>
    Joining = 2,

    /// <summary>It waits for its leader, which gives each member its part.</summary>
    Syncing = 3,

    /// <summary>All have their parts.</summary>
    Stable = 4,

    /// <summary>In the consumer protocol: the next heartbeat computes a new target assignment.</summary>
    Assigning = 5,

    /// <summary>In the consumer protocol: some members have not reached their targets.</summary>
    Reconciling = 6,
}

/// <summary>A group as its row has it. Times are the shard's clock, in milliseconds.</summary>
public sealed record GroupState
{
    /// <summary>Its members and offsets lie under it. Another group of the same name has another one.</summary>
    public required uint Number { get; init; }

    /// <summary>Grows with all that somebody may wait for: a phase, or a member that was put out or replaced.</summary>
    public ulong Changes { get; init; }

    /// <summary>How far it is.</summary>
    public GroupPhase Phase { get; init; }

    /// <summary>Grows each time that the parts are given anew.</summary>
    public int Generation { get; init; }

    /// <summary>What its members are: <c>consumer</c>, <c>connect</c>... Empty if it never had any and only keeps offsets.</summary>
    public string ProtocolType { get; init; } = "";

    /// <summary>By which of the ways that all members know the parts are given. Empty before the first time.</summary>
    public string Protocol { get; init; } = "";

    /// <summary>The number of the member that gives the parts; 0 if there is none.</summary>
    public uint Leader { get; init; }

    /// <summary>The last number that a member got.</summary>
    public uint LastMember { get; init; }

    /// <summary>When the phase began.</summary>
    public long Since { get; init; }

    /// <summary>When those are put out that have not joined, or not asked for their parts; 0: never.</summary>
    public long Ends { get; init; }

    /// <summary>When it is looked at next; 0: never.</summary>
    public long LookAt { get; init; }

    /// <summary>When its offsets are looked at next.</summary>
    public long SweepAt { get; init; }

    /// <summary>True if the server assigns the partitions (KIP-848). The generation is the assignment epoch.</summary>
    public bool IsConsumerProtocol { get; init; }

    /// <summary>True while members join.</summary>
    public bool IsOpen => Phase is GroupPhase.Gathering or GroupPhase.Joining;

    /// <summary>Reads the row.</summary>
    public static GroupState Read(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return new()
        {
            Number = (uint)reader.VarUInt(),
            Changes = reader.VarUInt(),
            Phase = (GroupPhase)reader.U8(),
            Generation = (int)reader.VarUInt(),
            ProtocolType = reader.Text(),
            Protocol = reader.Text(),
            Leader = (uint)reader.VarUInt(),
            LastMember = (uint)reader.VarUInt(),
            Since = (long)reader.VarUInt(),
            Ends = (long)reader.VarUInt(),
            LookAt = (long)reader.VarUInt(),
            SweepAt = (long)reader.VarUInt(),
            IsConsumerProtocol = reader.Remaining > 0 && reader.Bool(),
        };
    }

    /// <summary>Reads of the row what tells whether there is news for those who wait.</summary>
    public static (uint Number, ulong Changes) ReadMark(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return ((uint)reader.VarUInt(), reader.VarUInt());
    }

    /// <summary>Writes the row.</summary>
    public void Write(ByteWriter to)
    {
        to.VarUInt(Number);
        to.VarUInt(Changes);
        to.U8((byte)Phase);
        to.VarUInt((ulong)Generation);
        to.Text(ProtocolType);
        to.Text(Protocol);
        to.VarUInt(Leader);
        to.VarUInt(LastMember);
        to.VarUInt((ulong)Since);
        to.VarUInt((ulong)Ends);
        to.VarUInt((ulong)LookAt);
        to.VarUInt((ulong)SweepAt);
        if (IsConsumerProtocol) { to.Bool(true); } // The row of a classic group is the same in every release.
    }
}
