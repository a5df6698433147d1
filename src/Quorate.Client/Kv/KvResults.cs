using System.Collections.Immutable;
using System.Globalization;
using Quorate.Client.Calls;
using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client;

/// <summary>The result of reading a range.</summary>
/// <param name="Revision">The store's revision at the time of the read.</param>
/// <param name="Items">The keys, in the requested order.</param>
/// <param name="More">True if the range has more keys than the limit.</param>
/// <param name="Count">The number of keys in the range, regardless of the limit.</param>
public sealed record RangeResult(long Revision, ImmutableArray<KeyValue> Items, bool More, long Count)
{
    /// <summary>
    /// For a read with <see cref="RangeOptions.Level"/>, the maximum staleness of the data when the member responded.
    /// It is null if no level was set or the member cannot determine it.
    /// </summary>
    public TimeSpan? Age { get; init; }

    internal static RangeResult Of(Proto.RangeResponse response) =>
        new(response.Header?.Revision ?? 0, [.. response.Kvs.Select(KeyValue.Of)], response.More, response.Count);

    internal static TimeSpan? AgeOf(Freshness? read) =>
        read?.Part("level") == "linearizable" ? TimeSpan.Zero
        : long.TryParse(read?.Part("age-ms"), NumberStyles.None, CultureInfo.InvariantCulture, out long milliseconds) ? TimeSpan.FromMilliseconds(milliseconds)
        : null;
}

/// <summary>The result of a put.</summary>
/// <param name="Revision">The store's revision after the put.</param>
/// <param name="Previous">The previous key and value, if they were requested and the key existed.</param>
public sealed record PutResult(long Revision, KeyValue? Previous)
{
    internal static PutResult Of(Proto.PutResponse response) =>
        new(response.Header?.Revision ?? 0, KeyValue.OfOptional(response.PrevKv));
}

/// <summary>The result of a delete.</summary>
/// <param name="Revision">The store's revision after the delete. It is unchanged if nothing was deleted.</param>
/// <param name="Deleted">The number of deleted keys.</param>
/// <param name="Previous">The deleted keys and values, if they were requested.</param>
public sealed record DeleteResult(long Revision, long Deleted, ImmutableArray<KeyValue> Previous)
{
    internal static DeleteResult Of(Proto.DeleteRangeResponse response) =>
        new(response.Header?.Revision ?? 0, response.Deleted, [.. response.PrevKvs.Select(KeyValue.Of)]);
}

/// <summary>The result of a transaction.</summary>
/// <param name="Revision">The store's revision after the transaction.</param>
/// <param name="Succeeded">
/// True if all comparisons succeeded and the <c>Then</c> operations ran. False if the <c>Else</c> operations ran.
/// </param>
/// <param name="Results">One result for each operation that ran.</param>
public sealed record TxnResult(long Revision, bool Succeeded, ImmutableArray<OpResult> Results)
{
    internal static TxnResult Of(Proto.TxnResponse response) =>
        new(response.Header?.Revision ?? 0, response.Succeeded, [.. response.Responses.Select(OpResult.Of)]);
}

/// <summary>The result of one operation of a transaction. Exactly one of the four properties is not null.</summary>
/// <param name="Get">The result of <see cref="Op.Get"/>.</param>
/// <param name="Put">The result of <see cref="Op.Put"/>.</param>
/// <param name="Delete">The result of <see cref="Op.Delete"/>.</param>
/// <param name="Txn">The result of <see cref="Op.Nested"/>.</param>
public sealed record OpResult(RangeResult? Get = null, PutResult? Put = null, DeleteResult? Delete = null, TxnResult? Txn = null)
{
    internal static OpResult Of(Proto.ResponseOp op) => op.ResponseCase switch
    {
        Proto.ResponseOp.ResponseOneofCase.ResponseRange => new(Get: RangeResult.Of(op.ResponseRange)),
        Proto.ResponseOp.ResponseOneofCase.ResponsePut => new(Put: PutResult.Of(op.ResponsePut)),
        Proto.ResponseOp.ResponseOneofCase.ResponseDeleteRange => new(Delete: DeleteResult.Of(op.ResponseDeleteRange)),
        Proto.ResponseOp.ResponseOneofCase.ResponseTxn => new(Txn: TxnResult.Of(op.ResponseTxn)),
        _ => new(),
    };
}
