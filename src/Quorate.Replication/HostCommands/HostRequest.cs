namespace Quorate.Replication;

/// <summary>A <see cref="HostCommand"/> that this node asks for itself. What came of it is found out by comparing.</summary>
internal sealed class HostRequest(Action<RequestOutcome> completed) : ProposeRequest
{
    /// <summary>True if it passes the commands that wait for a place in this leader's log.</summary>
    public bool GoesFirst { get; init; }

    /// <inheritdoc/>
    public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) => completed(outcome);
}
