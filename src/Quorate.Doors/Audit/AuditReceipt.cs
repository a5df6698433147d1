namespace Quorate.Doors.Audit;

/// <summary>What a door awaits before it reports the success of a change. The default needs no wait.</summary>
/// <param name="settled">Ends when this line and all earlier ones are on the disk, or when the log fails.</param>
internal readonly struct AuditReceipt(Task? settled)
{
    /// <summary>True if the reply depends on <see cref="WaitAsync"/>.</summary>
    public bool IsDue => settled is not null;

    /// <summary>Returns a receipt for this line and a later one.</summary>
    public AuditReceipt And(AuditReceipt later) => later.IsDue ? later : this;

    /// <summary>Waits for the line. It reports no failure, because the change has taken effect either way.</summary>
    public Task WaitAsync() => settled ?? Task.CompletedTask;
}
