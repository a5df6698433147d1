using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Client;

namespace Quorate.AspNetCore;

/// <summary>Runs a consumer for the lifetime of the host. An error that ends the consumer stops the host.</summary>
internal sealed class ConsumerService<THandler>(
    QuorateClient client, MessageSource source, ConsumerOptions options, IServiceScopeFactory scopes, ILogger logger)
    : BackgroundService
    where THandler : IMessageHandler
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // A handler that cannot be created would fail for every message, and move all of them to the dead letters.
        await WithHandlerAsync(static _ => Task.CompletedTask).ConfigureAwait(false);
        await client.ConsumeAsync(
            source,
            (message, transaction) =>
                WithHandlerAsync(handler => handler.HandleAsync(message, transaction, stoppingToken)),
            options with { OnError = LogError + options.OnError, OnDeadLetter = LogDeadLetter + options.OnDeadLetter },
            stoppingToken).ConfigureAwait(false);
    }

    private static string? NameOf(ConsumedMessage message) => message.Position?.ToString() ?? message.MessageId;

    private async Task WithHandlerAsync(Func<THandler, Task> use)
    {
        AsyncServiceScope scope = scopes.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            await use(scope.ServiceProvider.GetRequiredService<THandler>()).ConfigureAwait(false);
        }
    }

    private void LogError(Exception failure, ConsumedMessage? message)
    {
        if (message is null)
        {
            logger.LogWarning("The consumer of the {Source} will retry: {Reason}", source, failure.Message);
        }
        else { logger.LogWarning(failure, "A message of the {Source} failed: {Message}", source, NameOf(message)); }
    }

    private void LogDeadLetter(ConsumedMessage message, string deadLetters) => logger.LogError(
        "A message of the {Source} was moved to '{DeadLetters}': {Message}", source, deadLetters, NameOf(message));
}
