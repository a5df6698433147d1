using System.Globalization;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Streams;

/// <summary>Names a shard of a stream.</summary>
/// <param name="Generation">The Unix time of its start in milliseconds, or the number of an earlier release.</param>
/// <param name="Origin">The first slot of the shard that has its records, or the id of their site.</param>
internal readonly record struct StreamShardId(long Generation, long Origin)
{
    private const int NumberDigits = 18;

    /// <summary>Returns the id of a segment.</summary>
    public static StreamShardId Of(StreamDefinition stream, long generation, long origin) =>
        new(generation == 0 && stream.IsDated ? StreamSegment.FirstDateOf(stream) : generation, origin);

    /// <summary>Returns the id that has this text, or null.</summary>
    public static StreamShardId? Parse(string text) => text.Split('-') switch
    {
        ["shardId", ['0', '0', .. { Length: NumberDigits } first], var second] when ParseNumber(first) is { } date
            && uint.TryParse(second, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out uint origin) =>
            new(date, origin == uint.MaxValue ? SharedStream.Origin : origin),
        ["shardId", var first, var second]
            when ParseNumber(first) is { } generation && ParseNumber(second) is { } origin => new(generation, origin),
        _ => null,
    };

    /// <summary>Returns the value of up to 18 digits, or null.</summary>
    public static long? ParseNumber(ReadOnlySpan<char> digits) =>
        digits.Length <= NumberDigits
        && long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;

    /// <summary>Returns the generation of the segment that it names.</summary>
    public long GenerationIn(StreamDefinition stream) => this == Of(stream, 0, Origin) ? 0 : Generation;

    /// <summary>True if a listing has it after a text, which need not be an id.</summary>
    public bool Follows(string text) => Parse(text) is { } other
        ? (Generation, Origin).CompareTo((other.Generation, other.Origin)) > 0
        : string.CompareOrdinal(ToString(), text) > 0;

    /// <summary>Returns a record's sequence number, which is unique in the stream and has no leading zero.</summary>
    public string SequenceOf(long number) => $"1{number:D18}{Origin:D10}";

    /// <summary>Returns the record's number in a sequence number, or null if it is from another origin.</summary>
    public long? NumberIn(string sequence) =>
        sequence.Length > NumberDigits && ParseNumber(sequence.AsSpan(1, NumberDigits)) is { } number
        && SequenceOf(number) == sequence ? number : null;

    /// <inheritdoc/>
    public override string ToString() => Generation < StreamSegment.MinDate
        ? $"shardId-{Generation:D10}-{Origin:D10}"
        : $"shardId-{Generation:D20}-{Math.Min(Origin, uint.MaxValue):x8}";
}
