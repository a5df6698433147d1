using Quorate.Core;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Machine.Events;

/// <summary>What a command's events report about its request. Doors send it only for a bucket with rules.</summary>
/// <param name="Request">The request's id, which is random.</param>
/// <param name="User">The sender's name.</param>
/// <param name="Address">The sender's IP address.</param>
/// <param name="Type">The event's type, if the command alone does not show it.</param>
public sealed record EventOrigin(ulong Request, string User, string Address, EventType? Type = null)
{
    internal static EventOrigin None { get; } = new(0, "", "");

    internal static EventOrigin Read(ref ByteReader from) =>
        new(from.U64(), from.Utf8(), from.Name(), from.Bool() ? BucketEvent.ReadType(ref from) : null);

    internal void Write(ByteWriter to)
    {
        to.U64(Request);
        to.Text(User);
        to.Text(Address);
        to.Bool(Type is not null);
        if (Type is { } type) { to.Number((int)type); }
    }
}

/// <summary>An event that waits in an <see cref="Outbox"/>.</summary>
/// <param name="Number">Orders all events of the index. A later event has a higher number.</param>
/// <param name="Time">When it happened.</param>
/// <param name="Type">What happened.</param>
/// <param name="Origin">The request.</param>
/// <param name="Rule">The id of the rule that it matches.</param>
/// <param name="Bucket">The bucket's name.</param>
/// <param name="Owner">The bucket's owner.</param>
/// <param name="Key">The object's key.</param>
/// <param name="Version">The version; null if the bucket never had versioning.</param>
/// <param name="Size">The version's size.</param>
/// <param name="ETag">The version's ETag, without quotes.</param>
public sealed record BucketEvent(
    ulong Number, Moment Time, EventType Type, EventOrigin Origin, string Rule, string Bucket, string Owner, string Key,
    VersionId? Version, long Size, string ETag)
{
    internal static EventType ReadType(ref ByteReader from) => (EventType)from.ReadCount((int)EventType.ExpireMarker);

    internal static BucketEvent Read(ref ByteReader from) => new(
        from.VarUInt(), Moment.Read(ref from), ReadType(ref from), EventOrigin.Read(ref from), from.Name(),
        from.Name(), from.Utf8(), from.Key(), from.Version(), from.Number(), from.Name());

    internal void Write(ByteWriter to)
    {
        to.VarUInt(Number);
        Time.Write(to);
        to.Number((int)Type);
        Origin.Write(to);
        to.Text(Rule);
        to.Text(Bucket);
        to.Text(Owner);
        to.Text(Key);
        to.Version(Version);
        to.Number(Size);
        to.Text(ETag);
    }
}
