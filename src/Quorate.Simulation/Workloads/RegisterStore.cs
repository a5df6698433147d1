using System.Buffers.Binary;
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation;

/// <summary>How <see cref="RegisterWorkload"/> keeps its registers in a keyspace of some kind. Values are numbers; 0 is none.</summary>
internal abstract class RegisterStore
{
    /// <summary>The command that sets a register.</summary>
    /// <param name="key">Which.</param>
    /// <param name="expected">Only if it has this value; null: in any case.</param>
    /// <param name="value">The new value.</param>
    /// <param name="padding">Bytes more to store.</param>
    public abstract byte[] CommandOf(int key, long? expected, long value, int padding);

    /// <summary>Reads the reply to such a command.</summary>
    /// <param name="reply">The machine's.</param>
    /// <param name="revision">What a reader must see from now on; see <see cref="RevisionOf"/>.</param>
    /// <returns>False if the register had another value than was expected.</returns>
    public abstract bool HasMatched(ReadOnlySpan<byte> reply, out long revision);

    /// <summary>How far a view is.</summary>
    public abstract long RevisionOf(IReadView view);

    /// <summary>The value of a register.</summary>
    /// <param name="view">The view.</param>
    /// <param name="clock">What the shard's clock shows, for kinds whose keys end.</param>
    /// <param name="key">Which.</param>
    public abstract long ValueIn(IReadView view, long clock, int key);
}

/// <summary>Registers in an etcd keyspace: puts, and transactions that compare.</summary>
internal sealed class EtcdRegisters : RegisterStore
{
    /// <summary>Bytes that end each key and each value. Default: none.</summary>
    public byte[] Mark { get; init; } = [];

    public override byte[] CommandOf(int key, long? expected, long value, int padding)
    {
        var put = new KvCommand.Put(KeyBytes(key), ValueBytes(value, padding));
        KvCommand command = put;
        if (expected is { } old)
        {
            KvCompare compare = old == 0
                ? new() { Target = KvCompareTarget.Version, Result = KvCompareResult.Equal, Key = put.Key, Number = 0 }
                : new() { Target = KvCompareTarget.Value, Result = KvCompareResult.Equal, Key = put.Key, Value = ValueBytes(old, padding) };
            command = new KvCommand.Txn([compare], [put], []);
        }

        var writer = new ByteWriter();
        command.Encode(writer);
        return writer.ToArray();
    }

    public override bool HasMatched(ReadOnlySpan<byte> reply, out long revision)
    {
        bool isReadable = KvReply.TryDecode(reply.ToArray(), out KvReply? answer);
        Invariant.Holds(isReadable && answer is KvReply.Put or KvReply.Txn, $"the reply is {answer}");
        revision = answer!.Revision;
        return answer is KvReply.Txn { Succeeded: true };
    }

    public override long RevisionOf(IReadView view) => KvQueries.CurrentRevision(view);

    public override long ValueIn(IReadView view, long clock, int key)
    {
        ImmutableArray<KeyValueRecord> records = KvQueries.Range(view, new() { Key = KeyBytes(key) }).Records;
        return records.IsEmpty ? 0 : BinaryPrimitives.ReadInt64LittleEndian(records[0].Value.Span);
    }

    private byte[] KeyBytes(int key) => [(byte)'r', (byte)key, .. Mark];

    private byte[] ValueBytes(long value, int padding)
    {
        byte[] bytes = new byte[8 + padding + Mark.Length];
        Mark.CopyTo(bytes, 8 + padding);
        BinaryPrimitives.WriteInt64LittleEndian(bytes, value);
        return bytes;
    }
}
