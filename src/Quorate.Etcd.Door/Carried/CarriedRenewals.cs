using Google.Protobuf;
using Quorate.Rpc;

namespace Quorate.Etcd.Door;

/// <summary>Renewals of leases: each stands alone, and twice does no harm. They are answered in their order.</summary>
/// <param name="unanswered">Those that another member has left open.</param>
internal sealed class CarriedRenewals(params ReadOnlySpan<IMessage> unanswered) : ResumableStream
{
    private readonly Lock _gate = new();
    private readonly Queue<IMessage> _open = new(unanswered.ToArray());

    /// <inheritdoc/>
    public override IReadOnlyList<IMessage> Opening()
    {
        lock (_gate) { return [.. _open]; }
    }

    /// <inheritdoc/>
    public override void Sent(IMessage request)
    {
        lock (_gate) { _open.Enqueue(request); }
    }

    /// <inheritdoc/>
    public override bool Told(ReadOnlyMemory<byte> response)
    {
        lock (_gate) { _open.TryDequeue(out _); }
        return true;
    }
}
