using Google.Protobuf;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;

namespace Quorate.Rpc;

/// <summary>What there is to tell of a call if it turns out to be slow, or is refused.</summary>
internal abstract class CallSubject
{
    /// <summary>Where the node's time went; null if it was quick.</summary>
    public RequestTimes? Times { get; set; }

    /// <summary>What the client was told, if it was refused.</summary>
    public string? Refusal { get; set; }

    /// <summary>The first key that it is about; empty if there is none.</summary>
    public abstract ReadOnlyMemory<byte> Key { get; }

    /// <summary>The request, if it can be told as a message; else null.</summary>
    public virtual IMessage? Request => null;
}

/// <summary>A call whose request is a message.</summary>
/// <param name="request">The message; null if it could not be read.</param>
internal sealed class MessageSubject(IMessage? request) : CallSubject
{
    /// <inheritdoc/>
    public override IMessage? Request => request;

    /// <inheritdoc/>
    public override ReadOnlyMemory<byte> Key => request switch
    {
        PutRequest put => put.Key.Memory,
        RangeRequest range => range.Key.Memory,
        DeleteRangeRequest delete => delete.Key.Memory,
        TxnRequest txn => KeyOf(txn),
        LockRequest wanted => wanted.Name.Memory,
        CampaignRequest wanted => wanted.Name.Memory,
        _ => default,
    };

    private static ReadOnlyMemory<byte> KeyOf(TxnRequest txn) => txn switch
    {
        { Compare: [var first, ..] } => first.Key.Memory,
        { Success: [{ RequestPut: { } put }, ..] } => put.Key.Memory,
        { Success: [{ RequestDeleteRange: { } delete }, ..] } => delete.Key.Memory,
        { Success: [{ RequestTxn: { } inner }, ..] } => KeyOf(inner),
        _ => default,
    };
}
