using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Management.Definitions;

/// <summary>
/// An empty keyspace that stores nothing. The machine keeps its topology in memory, so it checks declarations here by
/// the same rules as in the real keyspace.
/// </summary>
internal sealed class Rehearsal : EmptyStore, IStoreWriter
{
    private readonly QueueMachine _machine = new();
    private readonly ByteWriter _reply = new();

    public Rehearsal() => _machine.Open(this);

    /// <summary>Applies one operation. Returns why it has failed, or null.</summary>
    public string? Try(string virtualHost, Action<BatchWriter> write, int level = FeatureLevel.Newest)
    {
        var batch = new BatchWriter(virtualHost, KvCaller.Nobody);
        write(batch);
        _reply.Clear();
        _machine.Apply(new(default, default, batch.Finish().Span) { Level = level }, this, _reply);
        _machine.FlushBufferedWrites(this);
        var reply = new BatchReply(_reply.Written);
        return reply.Status != BatchStatus.Done ? "its vhost does not exist, and the file does not define it"
            : reply.Next() is { Outcome: not Outcome.Done } failure ? failure.Text
            : null;
    }

    /// <inheritdoc/>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
    }

    /// <inheritdoc/>
    public void Delete(ReadOnlySpan<byte> key)
    {
    }

    /// <inheritdoc/>
    public void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
    }
}
