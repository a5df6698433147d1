using Quorate.Core;

namespace Quorate.Node;

/// <summary>
/// Reusable buffers for a command and its reply. The node owns the buffers from the call that proposes the command
/// until the returned task completes. The caller then owns them again, whatever the outcome.
/// </summary>
public sealed class ProposalBuffers
{
    /// <summary>
    /// The command, which the caller writes before proposing it. The buffer holds the same bytes after the proposal has
    /// completed.
    /// </summary>
    public ByteWriter Command { get; private set; } = new(capacity: 32);

    /// <summary>The state machine's reply, if the outcome is Done.</summary>
    public ByteWriter Reply { get; } = new(capacity: 32);

    /// <summary>The ordered sequence to which this command belongs; null if the command is unordered.</summary>
    public ProposalOrder? Order { get; set; }

    /// <summary>
    /// A callback that receives the size of a reply larger than 64 KiB, and returns whether the caller has memory for
    /// that reply. If the callback returns false, the reply is dropped and the outcome is Unknown. The callback runs on
    /// an event loop, so it must not block. If this property is null, every reply is copied.
    /// </summary>
    public Func<int, bool>? AdmitsReply { get; init; }

    // The node may still read the command, so the node keeps the original buffer and the caller gets a copy.
    internal void DetachCommand()
    {
        ByteWriter detached = Command;
        Command = new ByteWriter(detached.Length);
        Command.Raw(detached.Written);
    }
}
