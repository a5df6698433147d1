using Quorate.Core;

namespace Quorate.Node;

/// <summary>
/// The bytes of a command and of its reply, for whoever proposes again and again. From the call to the end of its task they are the node's, then the
/// owner's again, whatever became of the command.
/// </summary>
public sealed class ProposalBuffers
{
    /// <summary>The command, written before the call; as it was after it.</summary>
    public ByteWriter Command { get; private set; } = new(capacity: 32);

    /// <summary>The machine's reply, if the outcome is Done.</summary>
    public ByteWriter Reply { get; } = new(capacity: 32);

    /// <summary>The commands among which this one keeps its place; null if it has no order.</summary>
    public ProposalOrder? Order { get; set; }

    /// <summary>
    /// Decides whether a reply above 64 KiB is copied, given its size. If not, the outcome is Unknown. The node calls
    /// it on its own thread, so it must not block. Null: every reply is copied.
    /// </summary>
    public Func<int, bool>? AdmitsReply { get; init; }

    // The node may go on reading the command: it keeps that buffer for good, and the owner has another one.
    internal void LeaveCommand()
    {
        ByteWriter left = Command;
        Command = new ByteWriter(left.Length);
        Command.Raw(left.Written);
    }
}
