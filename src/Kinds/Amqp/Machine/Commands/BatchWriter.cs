using System.Buffers.Binary;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Machine;

/// <summary>The first byte of a command. It says under which shortages the host accepts the command.</summary>
internal enum BatchKind : byte
{
    Ordinary = 2,
    WithoutGrowth = 3,
    Renewal = 4,
}

/// <summary>
/// Builds a command, which is a batch of operations. The extension methods of the classes named <c>*Operations</c>
/// add them, and <see cref="BatchReply"/> has one result for each.
/// </summary>
/// <remarks>
/// The format is <c>kind u8 | connection u64 | number u64</c>, then the virtual host and the caller if the connection
/// is 0, and then for each operation <c>operation u8 | channel varuint | length u32 | arguments</c>.
/// </remarks>
public sealed class BatchWriter
{
    private readonly List<int> _starts = [];
    private readonly int _headerLength;
    private ByteWriter _bytes;
    private int _arguments;

    /// <summary>Begins a batch of a connection, which the machine applies once however often it is sent.</summary>
    /// <param name="connection">The connection's id.</param>
    /// <param name="buffer">An empty buffer to write to; null for a new one.</param>
    public BatchWriter(long connection, ByteWriter? buffer = null)
    {
        _bytes = buffer ?? new();
        _bytes.U8(0);
        _bytes.U64((ulong)connection);
        _bytes.U64(0);
        _headerLength = _bytes.Length;
    }

    /// <summary>Begins a batch without a connection. The machine applies it each time that it is sent.</summary>
    public BatchWriter(string virtualHost, KvCaller caller, ByteWriter? buffer = null)
        : this(0, buffer)
    {
        _bytes.Text(virtualHost);
        Connection.Write(_bytes, caller);
        _headerLength = _bytes.Length;
    }

    /// <summary>
    /// The door's number of the channel of the next operations. After an operation of a channel has failed, the machine
    /// skips the channel's later ones in this batch. Operations of channel 0 are independent.
    /// </summary>
    public long Channel { get; set; }

    /// <summary>The number of operations.</summary>
    public int Count => _starts.Count;

    /// <summary>The size of the command.</summary>
    public int Length => _bytes.Length;

    /// <summary>True if the operation with this index may take more space, as a publish or a declare does.</summary>
    public bool MayGrow(int index) => Operations.MayGrow((Op)_bytes.Written[_starts[index]]);

    /// <summary>Appends to the last operation, such as a further piece of a message's body.</summary>
    public void Append(ReadOnlySpan<byte> bytes) => _bytes.Raw(bytes);

    /// <summary>Returns the arguments of an operation. Those of a publish are its <see cref="Message"/>.</summary>
    public ReadOnlySpan<byte> ArgumentsOf(int index)
    {
        var from = new ByteReader(_bytes.Written[_starts[index]..(index + 1 < Count ? _starts[index + 1] : Length)]);
        from.U8();
        from.VarUInt();
        from.U32();
        return from.Raw(from.Remaining);
    }

    /// <summary>Continues in a buffer with the same bytes, because the node has kept the first one.</summary>
    public void MoveTo(ByteWriter copy) => _bytes = copy;

    /// <summary>Returns an operation with its channel. It is valid until this batch changes.</summary>
    public ReadOnlySpan<byte> OperationAt(int index)
    {
        Seal();
        return _bytes.Written[_starts[index]..(index + 1 < Count ? _starts[index + 1] : Length)];
    }

    /// <summary>Adds a copy of an operation of another batch, with its channel.</summary>
    public void Copy(BatchWriter source, int index) => Copy(source.OperationAt(index));

    /// <summary>Adds what <see cref="OperationAt"/> of another batch has returned.</summary>
    public void Copy(ReadOnlySpan<byte> operation)
    {
        Seal();
        _starts.Add(_bytes.Length);
        _bytes.Raw(operation);
        _arguments = 0;
    }

    /// <summary>Returns the command, which is valid until this batch is changed or finished again.</summary>
    /// <param name="number">For a connection: 1 for its first batch, and then one more than the last applied.</param>
    /// <param name="withoutGrowth">
    /// True to have the command accepted on a full disk and over the quota. A publish then has the outcome
    /// <see cref="Outcome.NoSpace"/>, while a declare succeeds; below feature level 26 only an equal one.
    /// </param>
    public ReadOnlyMemory<byte> Finish(long number = 0, bool withoutGrowth = false)
    {
        Seal();
        BatchKind kind = Count > 0 ? BatchKind.Renewal : BatchKind.WithoutGrowth;
        for (int i = 0; i < Count && kind != BatchKind.Ordinary; i++)
        {
            if (MayGrow(i) && !withoutGrowth) { kind = BatchKind.Ordinary; }
            else if (!Operations.MovesDeadline((Op)_bytes.Written[_starts[i]])) { kind = BatchKind.WithoutGrowth; }
        }

        _bytes.Patch(0, 1)[0] = (byte)kind;
        BinaryPrimitives.WriteInt64LittleEndian(_bytes.Patch(9, 8), number);
        return _bytes.WrittenMemory;
    }

    /// <summary>Removes all operations, and keeps the buffer.</summary>
    public void Clear()
    {
        _bytes.Truncate(_headerLength);
        _starts.Clear();
        _arguments = 0;
    }

    /// <summary>Begins an operation, and returns the writer for its arguments.</summary>
    internal ByteWriter Add(Op operation)
    {
        Seal();
        _starts.Add(_bytes.Length);
        _bytes.U8((byte)operation);
        _bytes.VarUInt((ulong)Channel);
        _bytes.U32(0);
        _arguments = _bytes.Length;
        return _bytes;
    }

    private void Seal()
    {
        if (_arguments == 0) { return; }
        BinaryPrimitives.WriteInt32LittleEndian(_bytes.Patch(_arguments - 4, 4), _bytes.Length - _arguments);
    }
}
