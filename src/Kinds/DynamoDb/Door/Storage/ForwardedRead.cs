using System.IO.Pipelines;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.Node;

namespace Quorate.DynamoDb.Door.Storage;

/// <summary>Keeps a read for another member within the memory budget, until its reply has been sent.</summary>
/// <remarks>
/// It takes scratch memory. The memory for replies may all be held by clients that wait for the asking member, so two
/// members could wait for each other.
/// </remarks>
internal sealed class ForwardedRead(TableKeyspace keyspace, CancellationToken stop) : IDisposable
{
    private const int Copies = 2; // The items and their encoding.

    private MemoryClient? _memory;
    private volatile PipeWriter? _output;

    /// <summary>Waits for the memory of a read. The caller has a view, so no wait for a quorum follows.</summary>
    public ValueTask ReserveAsync(TableRead read)
    {
        long bytes = read is GetItems get
            ? Math.Min(get.MaxBytes, (get.Rows.Length - 1) * TableLimits.MaxItemBytes)
            : TableLimits.MaxPageBytes;
        _memory = new(keyspace, "another member", () => _output?.CancelPendingFlush());
        return _memory.Scratch.GrowAsync(Copies * (bytes + TableLimits.MaxItemBytes), stop);
    }

    /// <summary>Returns the answer. A large one takes over the memory, and is sent in pieces.</summary>
    public ShardAnswer Answer(ProposeResult result)
    {
        if (_memory is not { } memory || result.Reply.Length <= RequestMemory.SmallBytes)
        {
            return new(result.Outcome, result.Reply);
        }

        _memory = null;
        memory.Scratch.Shrink(result.Reply.Length);
        return new(result.Outcome, default) { Rest = output => SendAsync(result.Reply, memory, output) };
    }

    /// <inheritdoc/>
    public void Dispose() => _memory?.Dispose();

    private async Task SendAsync(ReadOnlyMemory<byte> reply, MemoryClient memory, PipeWriter output)
    {
        using MemoryClient held = memory;
        _output = output;
        while (!reply.IsEmpty)
        {
            int length = Math.Min(reply.Length, RequestMemory.PieceBytes);
            FlushResult sent = await held.WatchAsync(output.WriteAsync(reply[..length], stop)).ConfigureAwait(false);

            // The call must fail, or the asking member would take a part of the reply for the whole.
            if (sent.IsCanceled || sent.IsCompleted) { throw new OperationCanceledException(); }
            reply = reply[length..];
        }
    }
}
