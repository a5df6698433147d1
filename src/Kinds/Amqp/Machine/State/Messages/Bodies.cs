using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Stores each message once, and deletes it with its last copy.</summary>
internal static class Bodies
{
    private const int BytesPerRow = 2048;

    public static long Add(QueueState state, ReadOnlySpan<byte> message, int holders)
    {
        long number = state.NextId();
        state.Store.Put(Rows.Key(RowKind.Body, number), message);
        if (holders > 1) { SetHolders(state, number, holders); }
        return number;
    }

    /// <summary>Returns a copy that outlasts writes to the store. Its size counts against the step's budget.</summary>
    public static Message Copy(QueueState state, in Entry entry)
    {
        bool exists = state.Store.TryGet(Rows.Key(RowKind.Body, entry.Message), out ReadOnlySpan<byte> value);
        state.Budget -= 1 + (value.Length / BytesPerRow);
        return exists ? Message.Read(ByteArrays.Copy(value)) : throw Rows.Malformed();
    }

    public static void Release(QueueState state, in Entry entry)
    {
        long others = entry.IsShared ? Holders(state.Store, entry.Message) - 1 : 0;
        if (others > 0)
        {
            SetHolders(state, entry.Message, others);
            return;
        }

        if (entry.IsShared) { state.Store.Delete(Rows.Key(RowKind.Holders, entry.Message)); }
        state.Store.Delete(Rows.Key(RowKind.Body, entry.Message));
    }

    public static long Holders(IStoreReader store, long number) =>
        store.TryGet(Rows.Key(RowKind.Holders, number), out ReadOnlySpan<byte> value)
            ? Rows.Decode(value, static (ref from) => from.VarInt())
            : 1;

    private static void SetHolders(QueueState state, long number, long holders)
    {
        ByteWriter value = state.Scratch;
        value.VarInt(holders);
        state.Store.Put(Rows.Key(RowKind.Holders, number), value.Written);
    }
}
