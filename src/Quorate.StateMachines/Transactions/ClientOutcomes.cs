using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.StateMachines.Transactions;

/// <summary>The outcomes that a coordinator keeps under the ids of clients.</summary>
/// <remarks>
/// They have no deadline, so that an idle shard can sleep. Instead, each new row examines its next neighbors and
/// deletes the expired ones. Ids are hashed, so the neighbors are a random sample, and about a third of the rows are
/// expired. <see cref="OutcomeCleaner"/> deletes the rest.
/// </remarks>
public static class ClientOutcomes
{
    /// <summary>The bytes of a row's key after <see cref="ITransactionParts.OutcomePrefix"/>.</summary>
    public const int IdBytes = 16;

    private const int Neighbors = 3;

    /// <summary>True if the value of a row from a backup can be read.</summary>
    public static bool IsWellFormed(ReadOnlySpan<byte> row)
    {
        if (row is not [TransactionRows.Format, ..]) { return false; }
        ByteReader reader = TransactionRows.Open(row);
        _ = (reader.VarInt(), ClientId.Read(ref reader), TransactionReply.Read(ref reader));
        return reader.AtEnd;
    }

    /// <summary>Returns a row as if it had been written at another time.</summary>
    internal static byte[] Dated(ReadOnlySpan<byte> row, long clock)
    {
        ByteReader reader = TransactionRows.Open(row);
        _ = reader.VarInt();
        ByteWriter dated = TransactionRows.NewValue(row.Length);
        dated.VarInt(clock);
        dated.Raw(row[^reader.Remaining..]);
        return dated.ToArray();
    }

    /// <summary>Returns the reply to a repeated request, or null if the id was not used since a time.</summary>
    internal static TransactionReply? Find(IStoreReader store, byte[] prefix, ClientId id, long since)
    {
        ReadOnlySpan<UInt128> keys = id.Owner == 0 ? [id.Id] : [Scoped(id), id.Id];
        foreach (UInt128 key in keys)
        {
            if (!store.TryGet(Key(prefix, key), out ReadOnlySpan<byte> row)) { continue; }
            ByteReader reader = TransactionRows.Open(row);
            if (reader.VarInt() < since) { continue; }
            var stored = ClientId.Read(ref reader);
            bool isOwn = id.Owner == 0 || stored.Id == Scoped(id);

            // A row without an owner may be this user's, from before the upgrade or before its first login.
            if (stored.Content == id.Content && (isOwn || stored.Id == id.Id))
            {
                return TransactionReply.Read(ref reader) with { IsRepeated = true };
            }

            if (isOwn) { return new(TransactionStatus.IdReused); }
        }

        return null;
    }

    internal static void Add(IStoreWriter store, byte[] prefix, ClientId id, long clock, TransactionReply outcome)
    {
        // The first user of an id takes its plain key, where a retry without an owner finds the outcome too.
        byte[] key = Key(prefix, id.Id);
        if (id.Owner != 0 && store.TryGet(key, out _)) { key = Key(prefix, Scoped(id)); }
        foreach (byte[] expired in ExpiredNeighbors(store, prefix, key, clock)) { store.Delete(expired); }
        ByteWriter row = TransactionRows.NewValue(128);
        row.VarInt(clock);
        (id with { Id = Scoped(id) }).Write(row);
        outcome.Write(row);
        store.Put(key, row.Written);
    }

    /// <summary>Applies a Claim. Its row has the form of an outcome, and expires in the same way.</summary>
    internal static TransactionReply Claim(IStoreWriter store, TransactionCommand.Claim claim, long clock)
    {
        // The key covers the content, because tenants may choose the same ids.
        ClientId id = claim.Id with { Id = claim.Id.Id ^ claim.Id.Content };
        byte[] prefix = TransactionRows.Claims.ToArray();
        if (Find(store, prefix, id, clock - TransactionLimits.ClientIdMilliseconds) is { Results: [var earlier] } known
            && OutcomePlace.In(earlier) != claim.Place)
        {
            return known with { IsRepeated = false };
        }

        var place = new ByteWriter();
        claim.Place.Write(place);
        var toOthers = new TransactionReply(TransactionStatus.Displaced)
        {
            Results = [new(Label: default, place.WrittenMemory)],
        };
        Add(store, prefix, id, clock, toOthers);
        return new(TransactionStatus.Done);
    }

    private static UInt128 Scoped(ClientId id) => id.Id ^ id.Owner;

    private static List<byte[]> ExpiredNeighbors(IStoreReader store, byte[] prefix, byte[] key, long clock)
    {
        var expired = new List<byte[]>();
        if (clock <= TransactionLimits.ClientIdMilliseconds) { return expired; }
        using ICursor rows = store.OpenCursor(prefix, Key(prefix, UInt128.MaxValue));
        bool isValid = rows.Seek(key) || rows.SeekFirst();
        for (int left = Neighbors; left > 0 && isValid; left--, isValid = rows.Next())
        {
            long age = clock - TransactionRows.Open(rows.Value).VarInt();
            if (age > TransactionLimits.ClientIdMilliseconds) { expired.Add(rows.Key.ToArray()); }
        }

        return expired;
    }

    private static byte[] Key(byte[] prefix, UInt128 id)
    {
        byte[] key = new byte[prefix.Length + IdBytes];
        prefix.CopyTo(key, 0);
        BinaryPrimitives.WriteUInt128BigEndian(key.AsSpan(prefix.Length), id);
        return key;
    }
}
