using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine;

/// <summary>Checks the rows of a backup against the layout of <see cref="StreamRows"/>, one at a time.</summary>
internal static class DumpedRows
{
    /// <summary>Returns false, or throws as the machine would, if a row is malformed.</summary>
    public static bool IsWellFormed(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) => row switch
    {
        [0x03, (byte)'n', .. var node] => node.Length == 8,
        [0x03, (byte)'t', ..] => !Topic.Read(StreamRows.TopicIn(row), value).Partitions.IsEmpty,
        [0x01] or [0x03, _, ..] => true,
        [0x02, 0, 0, var kind, .. var rest] => (char)kind switch
        {
            'b' => rest.Length == 12 && BatchHeader.TryRead(value, out BatchHeader batch)
                && batch.Length == value.Length,
            'p' or 'k' => rest.Length == 4,
            'i' or 't' or 'w' or 'x' => rest.Length == 12,
            'm' => rest.Length == 9,
            'o' or 'e' => rest.Length >= 9,
            'z' => rest.Length >= 10,
            'g' or 'y' => true,
            _ => false,
        },
        _ => false,
    };
}
