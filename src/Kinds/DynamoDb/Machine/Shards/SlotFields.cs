using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Shards;

/// <summary>Encodes slots.</summary>
internal static class SlotFields
{
    public static int Slot(this ref ByteReader from) => from.ReadCount(SlotRange.Count - 1);

    public static SlotRange Slots(this ref ByteReader from) => new(from.Slot(), from.Slot());

    public static void Slots(this ByteWriter to, SlotRange slots)
    {
        to.Natural(slots.First);
        to.Natural(slots.Last);
    }
}
