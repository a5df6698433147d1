namespace Quorate.Client;

/// <summary>
/// The lease was lost, and with it the lock, queue position or leadership that depended on it. The request was not
/// applied.
/// </summary>
public sealed class LeaseLostException : QuorateException
{
    internal LeaseLostException(string message)
        : base(StatusCode.FailedPrecondition, message, Outcome.NothingHappened)
    {
    }
}
