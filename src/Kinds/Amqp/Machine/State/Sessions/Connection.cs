using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Machine;

/// <summary>What keeps the connections of one member alive.</summary>
public sealed class Lease : CachedRow
{
    /// <summary>Its id.</summary>
    public long Id { get; internal init; }

    /// <summary>The member that holds it.</summary>
    public ulong Member { get; internal init; }

    /// <summary>When it ends unless it is renewed, by the shard's clock.</summary>
    public long Deadline { get; internal set; }

    /// <summary>How many of its connections the machine has ended by itself. A door then looks for them.</summary>
    public long Evictions { get; internal set; }

    /// <summary>The number that a renewal must name to end the lease's suspension; 0 if there is none.</summary>
    public long Suspension { get; internal set; }

    /// <summary>True while its consumers get no message, because its member may have failed.</summary>
    public bool IsSuspended => Suspension != 0;

    /// <summary>Tells the runs of the member apart.</summary>
    internal ulong Token { get; init; }

    internal int Connections { get; set; }

    /// <summary>True within the step that ends it, if its member has failed.</summary>
    internal bool IsLost { get; set; }

    internal override byte[] Key => Rows.Key(RowKind.Lease, Id);

    internal static Lease Read(ref ByteReader from) => new()
    {
        Id = from.VarInt(),
        Deadline = from.VarInt(),
        Evictions = from.VarInt(),
        Member = from.U64(),
        Token = from.U64(),
        Suspension = from.Remaining > 0 ? from.VarInt() : 0,
    };

    internal override void Write(ByteWriter to)
    {
        to.Numbers(Id, Deadline, Evictions);
        to.U64(Member);
        to.U64(Token);
        if (IsSuspended) { to.VarInt(Suspension); }
    }
}

/// <summary>A client's AMQP connection.</summary>
public sealed class Connection : CachedRow
{
    /// <summary>Its id.</summary>
    public long Id { get; internal init; }

    /// <summary>The id of its lease.</summary>
    public long Lease { get; internal set; }

    /// <summary>Its virtual host.</summary>
    public string VirtualHost { get; internal init; } = "";

    /// <summary>Its user.</summary>
    public KvCaller Caller { get; internal init; }

    /// <summary>Describes it to operators.</summary>
    public string Description { get; internal init; } = "";

    /// <summary>The Unix time of its opening, in milliseconds; 0 if that was before feature level 26.</summary>
    public long Opened { get; internal init; }

    /// <summary>The number of its last batch.</summary>
    public long LastBatch { get; internal set; }

    internal byte[] LastReply { get; set; } = [];

    internal Dictionary<long, ChannelState> Channels { get; } = [];

    /// <summary>The ids of its exclusive queues.</summary>
    internal SortedSet<long> Queues { get; } = [];

    internal override byte[] Key => Rows.Key(RowKind.Connection, Id);

    internal static KvCaller ReadCaller(ref ByteReader from) =>
        new((KvCredential)from.U8(), from.Text(), from.VarInt());

    internal static void Write(ByteWriter to, in KvCaller caller)
    {
        to.U8((byte)caller.Credential);
        to.Text(caller.User ?? "");
        to.VarInt(caller.Revision);
    }

    internal static Connection Read(ref ByteReader from) => new()
    {
        Id = from.VarInt(),
        Lease = from.VarInt(),
        LastBatch = from.VarInt(),
        VirtualHost = from.Text(),
        Caller = ReadCaller(ref from),
        Description = from.Text(),
        LastReply = from.Bytes().ToArray(),
        Opened = from.Remaining > 0 ? from.VarInt() : 0,
    };

    internal override void Write(ByteWriter to)
    {
        to.Numbers(Id, Lease, LastBatch);
        to.Text(VirtualHost);
        Write(to, Caller);
        to.Text(Description);
        to.Bytes(LastReply);
        if (Opened != 0) { to.VarInt(Opened); }
    }
}
