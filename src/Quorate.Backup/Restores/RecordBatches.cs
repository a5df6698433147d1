using Google.Protobuf;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>
/// A store that an import can only write to, and that cuts the records into batches of bounded size. A record that is
/// larger than a batch goes in pieces.
/// </summary>
/// <param name="content">Says which records the cluster derives by itself.</param>
/// <param name="maxBytes">The size of a batch.</param>
/// <param name="send">Takes the number of a batch, its bytes, and whether the next batch continues its record.</param>
/// <param name="requireLevel">Takes the feature level of each record first, and throws to refuse it.</param>
internal sealed class RecordBatches(
    DumpContent content, int maxBytes, Action<ulong, ByteString, bool> send, Action<int> requireLevel) : PutOnlyStore
{
    private const int LengthBytes = 10; // Of a key and a value together, at most.

    private readonly ByteWriter _batch = new();
    private ulong _count;

    /// <summary>Sends the last batch, which may be empty, and returns the number of batches.</summary>
    public ulong End()
    {
        Send();
        return _count;
    }

    public override void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (content.IsDerived(key)) { return; }
        requireLevel(Math.Max(content.LevelOf(key, value), AccessRows.LevelOf(key, value)));
        if (_batch.Length > 0 && _batch.Length + LengthBytes + key.Length + value.Length > maxBytes) { Send(); }
        _batch.Bytes(key);
        _batch.Bytes(value);
        if (_batch.Length >= maxBytes) { Send(); }
    }

    private void Send()
    {
        ReadOnlySpan<byte> rest = _batch.Written;
        for (; rest.Length > maxBytes; rest = rest[maxBytes..])
        {
            send(_count++, ByteString.CopyFrom(rest[..maxBytes]), true);
        }

        send(_count++, ByteString.CopyFrom(rest), false);
        _batch.Clear(2 * maxBytes);
    }
}
