using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>What a part of a serialized value is.</summary>
internal enum RdbPartKind
{
    /// <summary>All of a string.</summary>
    Text,

    /// <summary>An element of a list.</summary>
    Element,

    /// <summary>A member of a set.</summary>
    Member,

    /// <summary>A field of a hash, with its value and its end.</summary>
    Field,

    /// <summary>A member of a sorted set, with its score.</summary>
    Scored,

    /// <summary>An entry of a stream.</summary>
    Entry,

    /// <summary>What a stream knows beside its entries: it stands behind them.</summary>
    Log,

    /// <summary>A group of a stream.</summary>
    Group,

    /// <summary>A consumer of the last group.</summary>
    Consumer,

    /// <summary>An entry that is pending for the last consumer.</summary>
    Pending,
}

/// <summary>A part of a serialized value. One object serves for all of them: it is valid until the next one is asked for.</summary>
internal sealed class RdbPart
{
    /// <summary>What it is; the rest has a meaning only for some.</summary>
    public RdbPartKind Kind { get; set; }

    /// <summary>The text, element, member, field, or the name of a group or consumer.</summary>
    public ByteWriter Name { get; } = new(64);

    /// <summary>A field's value.</summary>
    public ByteWriter Value { get; } = new(64);

    /// <summary>A member's score.</summary>
    public double Score { get; set; }

    /// <summary>Milliseconds of Unix time: when a field ends, 0: never; when a consumer was served or an entry delivered last.</summary>
    public long Time { get; set; }

    /// <summary>The id of an entry; the last one of a stream or of what a group has had.</summary>
    public UInt128 Id { get; set; }

    /// <summary>The greatest id that was deleted from a stream.</summary>
    public UInt128 LastDeleted { get; set; }

    /// <summary>Entries that were ever added to a stream, or that a group has read: -1 if nobody can tell. How often an entry was delivered.</summary>
    public long Count { get; set; }

    /// <summary>The fields and values of an entry, in turn.</summary>
    public WordList Words { get; } = new();
}
