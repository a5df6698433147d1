namespace Quorate.Amqp.Machine;

/// <summary>Formats the ids of SQS and SNS.</summary>
public static class SqsIds
{
    /// <summary>Returns an id as a UUID of version 4, which replaces six of its bits.</summary>
    public static string TextOf(UInt128 id)
    {
        (ulong high, ulong low) = unchecked(((ulong)(id >> 64), (ulong)id));
        return $"{high >> 32:x8}-{(high >> 16) & 0xFFFF:x4}-4{high & 0xFFF:x3}-"
            + $"{0x8000 | ((low >> 48) & 0x3FFF):x4}-{low & 0xFFFF_FFFF_FFFF:x12}";
    }

    /// <summary>Returns the sequence number of a message. All have one length, so they also sort as text.</summary>
    public static string SequenceNumber(long message) => $"1{message:D19}";
}
