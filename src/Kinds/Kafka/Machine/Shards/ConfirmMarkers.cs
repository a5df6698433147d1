using Quorate.Core;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>
/// Records that all partitions have the markers of a transaction, so that the next one may begin.
/// id | producer varint | turn varint. Reply: error u16.
/// </summary>
public static class ConfirmMarkers
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x55;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, string id, TransactionTurn turn)
    {
        to.U8(Number);
        to.Text(id);
        to.VarInt(turn.Producer);
        to.VarInt(turn.Turn);
    }

    /// <summary>Returns the transactional ids whose markers are not confirmed yet.</summary>
    public static List<string> Pending(IStoreReader firstShard)
    {
        var ids = new List<string>();
        using ICursor rows = firstShard.OpenCursor(StreamRows.PendingMarkers(""), StreamRows.PendingMarkersEnd);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            ids.Add(StreamRows.TransactionIn(rows.Key));
        }

        return ids;
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        (string id, long producer, long turn) = (command.Text(), command.VarInt(), command.VarInt());
        bool isValid = state.IsFirstOfSeveral && command.AtEnd;
        reply.U16((ushort)(isValid ? StreamError.None : StreamError.UnsupportedVersion));
        if (isValid && TransactionBook.Find(state.Store, id) is { Markers: { } markers } transaction
            && (markers.Producer, markers.Turn) == (producer, turn))
        {
            state.Store.Delete(StreamRows.PendingMarkers(id));
            TransactionBook.Put(state, id, transaction with { Markers = null });
        }
    }
}
