namespace Quorate.Client;

/// <summary>
/// A consumer has ended, because it moved <see cref="ConsumerOptions.MaxConsecutiveDeadLetters"/> messages in a row to
/// the dead letters. The inner exception is the last failure.
/// </summary>
public sealed class TooManyDeadLettersException : QuorateException
{
    internal TooManyDeadLettersException(int count, string reason, Exception inner)
        : base(
            StatusCode.Aborted,
            $"The consumer has stopped, because it moved {count} messages in a row to the dead letters. Check the "
            + $"handler and what it writes to. The last reason was: {reason}",
            Outcome.NothingHappened,
            inner)
    {
    }
}
