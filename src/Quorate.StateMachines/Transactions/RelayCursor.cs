using Quorate.Core;

namespace Quorate.StateMachines.Transactions;

/// <summary>The queue or topic to which a relay sends events.</summary>
/// <param name="Service">The service in its ARN, which selects the kind of keyspace.</param>
/// <param name="Keyspace">The keyspace's name.</param>
/// <param name="Name">Its name in that keyspace.</param>
/// <param name="User">The user of the cluster whose rights apply. It is empty for an anonymous sender.</param>
public sealed record RelayTarget(string Service, string Keyspace, string Name, string User);

/// <summary>
/// Lets a transaction append a run of numbered events at most once. The coordinator stores the last number that it has
/// taken from each source, and refuses a run that does not begin after it.
/// </summary>
/// <param name="Source">Identifies the sequence of events. Its numbers rise, but may have gaps.</param>
/// <param name="First">The number of the first event, which is not 0.</param>
/// <param name="Last">The number of the last event.</param>
public sealed record RelayCursor(ReadOnlyMemory<byte> Source, ulong First, ulong Last)
{
    /// <summary>Reads the results of the status <see cref="TransactionStatus.Passed"/>.</summary>
    public static ulong PositionIn(PartResult result) => new ByteReader(result.Bytes.Span).VarUInt();

    internal static bool IsRow(ReadOnlySpan<byte> key) => key.StartsWith(TransactionRows.Cursors);

    internal static bool IsWellFormed(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return reader.U8() == TransactionRows.Format && reader.VarUInt() > 0 && reader.AtEnd;
    }

    internal static RelayCursor Read(ref ByteReader reader) =>
        new(TransactionCodec.Copy(ref reader), reader.VarUInt(), reader.VarUInt());

    internal void Write(ByteWriter writer)
    {
        writer.Bytes(Source.Span);
        writer.VarUInt(First);
        writer.VarUInt(Last);
    }

    /// <summary>Returns the refusal if the shard has taken the first event already; otherwise null.</summary>
    internal TransactionReply? Check(IStoreReader store)
    {
        ulong position = store.TryGet(Row(), out ReadOnlySpan<byte> row) ? TransactionRows.Open(row).VarUInt() : 0;
        if (position < First) { return null; }
        var results = new ByteWriter();
        results.VarUInt(position);
        return new(TransactionStatus.Passed) { Results = [new(Label: default, results.WrittenMemory)] };
    }

    internal void Advance(IStoreWriter store)
    {
        ByteWriter row = TransactionRows.NewValue();
        row.VarUInt(Last);
        store.Put(Row(), row.Written);
    }

    private byte[] Row() => [.. TransactionRows.Cursors, .. Source.Span];
}
