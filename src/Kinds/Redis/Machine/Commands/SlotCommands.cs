namespace Quorate.Redis.Machine;

/// <summary>Keys of a slot. Only where a keyspace is spread do they lie together; else all keys are looked at: this is for who moves a cluster, not for applications.</summary>
internal static class SlotCommands
{
    private const string InvalidSlot = "ERR Invalid or out of range slot";

    /// <summary>CLUSTER COUNTKEYSINSLOT.</summary>
    public static void Count(Call call)
    {
        if (!TrySlot(call, out long slot)) { return; }
        long count = 0;
        using var walk = KeyWalk.OfSlot(call.Data, (int)slot);
        while (walk.Next()) { count += KeySlot.Of(walk.Key) == slot && !call.Hides(walk.Key) ? 1 : 0; }
        call.Reply.Integer(count);
    }

    /// <summary>CLUSTER GETKEYSINSLOT.</summary>
    public static void Get(Call call)
    {
        if (!TrySlot(call, out long slot)) { return; }
        if (!call.TryInteger(3, out long most)) { return; }
        if (most < 0)
        {
            call.Refuse("ERR Invalid number of keys");
            return;
        }

        int begin = call.Reply.BeginArray();
        long count = 0;
        using var walk = KeyWalk.OfSlot(call.Data, (int)slot);
        while (count < most && walk.Next())
        {
            if (KeySlot.Of(walk.Key) != slot) { continue; }
            call.Reply.Bulk(walk.Key);
            count++;
        }

        call.Reply.EndArray(begin, count);
    }

    private static bool TrySlot(Call call, out long slot) => call.TryInteger(2, out slot, InvalidSlot) && (slot is >= 0 and < KeySlot.Count || call.Refuse(InvalidSlot));
}
