using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Machine.Commits;

/// <summary>What a step of a <see cref="CommitPart"/> does. The numbers are stored.</summary>
public enum CommitAction : byte
{
    /// <summary>Requires that a group's committed offset has a value; -1 means that it has none.</summary>
    Expect = 1,

    /// <summary>Appends a record.</summary>
    Produce = 2,

    /// <summary>Commits a group's offset.</summary>
    Commit = 3,

    /// <summary>Reads a group's committed offset.</summary>
    Read = 4,

    /// <summary>
    /// Counts an attempt at the group's next record. Needs <see cref="FeatureLevel.RecordAttempts"/>.
    /// </summary>
    Attempt = 5,
}

/// <summary>A condition or an operation on one partition.</summary>
/// <param name="Action">What it does.</param>
/// <param name="Topic">The topic's name.</param>
/// <param name="TopicId">The id that the topic had when the part was planned; 0 for a change topic.</param>
/// <param name="Partition">The partition's index in the topic.</param>
public sealed record CommitStep(CommitAction Action, string Topic, uint TopicId, int Partition)
{
    /// <summary>The consumer group, unless the step appends.</summary>
    public string Group { get; init; } = "";

    /// <summary>The offset to expect or to commit.</summary>
    public long Offset { get; init; }

    /// <summary>The record to append. It gets its timestamp at the commit.</summary>
    public StreamRecord? Record { get; init; }

    internal bool WritesOffset => Action is CommitAction.Commit or CommitAction.Attempt;
}

/// <summary>The result of an operation.</summary>
/// <param name="Action">The operation.</param>
/// <param name="Topic">Its topic.</param>
/// <param name="Partition">Its partition.</param>
/// <param name="Offset">The offset of the appended record, or the offset that was read; otherwise -1.</param>
public readonly record struct CommitResult(CommitAction Action, string Topic, int Partition, long Offset)
{
    /// <summary>Reads the results of a part.</summary>
    public static List<CommitResult> ReadAll(ReadOnlySpan<byte> results)
    {
        var all = new List<CommitResult>();
        for (var reader = new ByteReader(results); reader.Remaining > 0;)
        {
            all.Add(new((CommitAction)reader.U8(), reader.Text(), reader.VarInt32(), reader.VarInt()));
        }

        return all;
    }

    internal void Write(ByteWriter to)
    {
        to.U8((byte)Action);
        to.Text(Topic);
        to.VarInt(Partition);
        to.VarInt(Offset);
    }
}

/// <summary>
/// The part of a Kafka shard in a transaction across keyspaces. Format u8 (1) | user | password varint | host | steps
/// until the end: action u8 | topic | topic id varuint | partition varint, then either group | offset varint, or key |
/// value | n varuint, n x (name | value). Keys and values begin with a bool that is false for null.
/// </summary>
/// <param name="Caller">The sender.</param>
/// <param name="Steps">The conditions, and then the operations in their order.</param>
public sealed record CommitPart(StreamCaller Caller, ImmutableArray<CommitStep> Steps)
{
    private const byte Format = 1;

    /// <summary>Reads a part. Returns null if it is malformed.</summary>
    public static CommitPart? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (reader.U8() != Format) { return null; }
        StreamCaller caller = SentCommand.ReadCaller(ref reader);
        ImmutableArray<CommitStep>.Builder steps = ImmutableArray.CreateBuilder<CommitStep>();
        while (reader.Remaining > 0)
        {
            var step = new CommitStep(
                (CommitAction)reader.U8(), reader.Text(), (uint)reader.ReadCount(int.MaxValue), reader.VarInt32());
            if (step.Action is < CommitAction.Expect or > CommitAction.Attempt) { return null; }
            steps.Add(step.Action == CommitAction.Produce
                ? step with { Record = ReadRecord(ref reader) }
                : step with { Group = reader.Text(), Offset = reader.VarInt() });
        }

        return reader.AtEnd ? new(caller, steps.DrainToImmutable()) : null;
    }

    /// <summary>Writes it.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var to = new ByteWriter();
        to.U8(Format);
        to.Text(Caller.User);
        to.VarInt(Caller.Password);
        to.Text(Caller.Host);
        foreach (CommitStep step in Steps)
        {
            to.U8((byte)step.Action);
            to.Text(step.Topic);
            to.VarUInt(step.TopicId);
            to.VarInt(step.Partition);
            if (step.Record is { } record)
            {
                WriteRecord(to, record);
            }
            else
            {
                to.Text(step.Group);
                to.VarInt(step.Offset);
            }
        }

        return to.WrittenMemory;
    }

    private static StreamRecord ReadRecord(ref ByteReader reader)
    {
        var record = new StreamRecord(ReadNullable(ref reader), ReadNullable(ref reader));
        var headers = new List<(string, ReadOnlyMemory<byte>?)>();
        for (int left = reader.ReadCount(reader.Remaining); left > 0 && !reader.Failed; left--)
        {
            headers.Add((reader.Text(), ReadNullable(ref reader)));
        }

        return record with { Headers = [.. headers] };
    }

    private static void WriteRecord(ByteWriter to, StreamRecord record)
    {
        WriteNullable(to, record.Key);
        WriteNullable(to, record.Value);
        to.VarUInt((ulong)record.Headers.Length);
        foreach ((string name, ReadOnlyMemory<byte>? value) in record.Headers)
        {
            to.Text(name);
            WriteNullable(to, value);
        }
    }

    private static ReadOnlyMemory<byte>? ReadNullable(ref ByteReader reader) =>
        reader.Bool() ? reader.Bytes().ToArray() : default(ReadOnlyMemory<byte>?);

    private static void WriteNullable(ByteWriter to, ReadOnlyMemory<byte>? bytes)
    {
        to.Bool(bytes is not null);
        if (bytes is { } present) { to.Bytes(present.Span); }
    }
}
