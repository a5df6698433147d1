using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;

namespace Quorate.DynamoDb.Machine.Transactions;

/// <summary>What one shard does in a two-phase commit.</summary>
/// <param name="Writes">Its writes, reads and condition checks. All see the state before the transaction.</param>
/// <param name="FirstCondition">
/// For <c>POST /v1/transactions</c>, the place at which the conditions follow the operations. A failure is then
/// reported in the form that all kinds share. Null for DynamoDB's own calls, which get a result for each write.
/// </param>
public sealed record ItemPart(ImmutableArray<ItemWrite> Writes, int? FirstCondition = null)
{
    private const byte Format = 1;

    /// <summary>Returns the encoded part.</summary>
    public byte[] ToBytes() => Fields.Encode(to =>
    {
        to.U8(Format);
        to.List(Writes, static (write, writer) => write.Write(writer));
        to.Bool(FirstCondition is not null);
        if (FirstCondition is { } place) { to.Natural(place); }
    });

    internal static ItemPart Read(ref ByteReader from)
    {
        from.Require(from.U8() == Format);
        ImmutableArray<ItemWrite> writes = from.List(TransactItems.MaxWrites, ItemWrite.Read);
        return new(writes, from.Bool() ? from.ReadCount(writes.Length) : null);
    }
}
