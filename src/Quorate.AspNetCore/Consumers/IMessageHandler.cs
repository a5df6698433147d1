using Quorate.Client;

namespace Quorate.AspNetCore;

/// <summary>Handles the messages of a consumer; see <see cref="QuorateExtensions.AddConsumer{THandler}"/>.</summary>
public interface IMessageHandler
{
    /// <summary>
    /// Adds the effect of a message to a transaction, which also acknowledges the message. The method may run several
    /// times for one message, so it must have no other side effects.
    /// </summary>
    /// <param name="message">The message.</param>
    /// <param name="transaction">The transaction, which commits after the method has returned.</param>
    /// <param name="cancellationToken">Canceled when the host stops.</param>
    Task HandleAsync(ConsumedMessage message, QuorateTransaction transaction, CancellationToken cancellationToken);
}
