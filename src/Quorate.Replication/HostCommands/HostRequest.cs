namespace Quorate.Replication;

/// <summary>
/// A command that the node proposes on its own behalf. The reply is ignored, because the result is visible in the
/// replicated state.
/// </summary>
internal sealed class HostRequest(Action<RequestOutcome> completed) : ProposeRequest
{
    /// <summary>True if the command goes to the front of the local leader's queue.</summary>
    public bool HasPriority { get; init; }

    /// <inheritdoc/>
    public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) => completed(outcome);
}
