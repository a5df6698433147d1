using Quorate.Core;

namespace Quorate.Node;

/// <summary>
/// Reusable buffers for a command and its reply. They belong to the node from the proposal until its task completes,
/// and then to the caller again, whatever the outcome.
/// </summary>
public sealed class ProposalBuffers
{
    /// <summary>The command. The caller writes it before the proposal, and it has the same bytes afterwards.</summary>
    public ByteWriter Command { get; private set; } = new(capacity: 32);

    /// <summary>The state machine's reply, if the outcome is Done.</summary>
    public ByteWriter Reply { get; } = new(capacity: 32);

    /// <summary>The sequence of commands to which this one belongs; null if it is unordered.</summary>
    public ProposalOrder? Order { get; set; }

    /// <summary>
    /// Gets the size of a reply above 64 KiB, and returns whether the caller has memory for it. If not, the reply is
    /// dropped and the outcome is Unknown. The node calls it on its own thread, so it must not block. Null: every reply
    /// is copied.
    /// </summary>
    public Func<int, bool>? AdmitsReply { get; init; }

    // The node may still read the command, so it keeps that buffer and gives the caller a copy.
    internal void DetachCommand()
    {
        ByteWriter detached = Command;
        Command = new ByteWriter(detached.Length);
        Command.Raw(detached.Written);
    }
}
