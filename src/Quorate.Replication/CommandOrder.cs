namespace Quorate.Replication;

/// <summary>
/// Keeps the commands of one connection in order while several are in flight: none takes effect after one that was
/// proposed later. Order.md explains how.
/// </summary>
public class CommandOrder
{
    private volatile bool _isBroken;

    /// <summary>True once a command has failed. The node refuses all later ones. Any thread.</summary>
    public bool IsBroken => _isBroken;

    /// <summary>The sequence number of the last command that was admitted; 0 once it is applied.</summary>
    internal ulong LastSequence { get; set; }

    /// <summary>Commands that wait for admission, oldest first.</summary>
    internal Queue<ProposeRequest> AwaitingAdmission { get; } = [];

    /// <summary>Reports that a command has failed. Any thread.</summary>
    public void MarkBroken() => _isBroken = true;
}
