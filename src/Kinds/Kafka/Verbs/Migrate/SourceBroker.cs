using System.Net.Security;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Wire;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>How to connect to the brokers of the source.</summary>
/// <param name="Tls">For those that use TLS.</param>
/// <param name="User">The user to log in as, or null.</param>
/// <param name="Mechanism">The SASL mechanism.</param>
internal sealed record SourceLogin(SslClientAuthenticationOptions Tls, UserLogin? User, string Mechanism);

/// <summary>One broker of the source. It makes one attempt, because a retry may belong to another broker.</summary>
internal sealed class SourceBroker(ServerUrl server, SourceLogin login, TimeSpan timeout) : KafkaClient, IDisposable
{
    private StreamLink? _link;

    /// <inheritdoc/>
    public override async Task<T> AskAsync<T>(
        short key, short version, Action<WireWriter> write, Func<WireReader, T> read, CancellationToken stop,
        TimeSpan more = default)
    {
        using var time = CancellationTokenSource.CreateLinkedTokenSource(stop);
        time.CancelAfter(timeout + more);
        try
        {
            if (_link is null)
            {
                _link = await StreamLink.ConnectAsync(server, login.Tls, user: null, time.Token);
                if (login.User is { } user)
                {
                    await StreamLogin.RunAsync(_link, server, user, time.Token, login.Mechanism);
                }
            }

            return _link.Serves(key, version) ? read(await _link.CallAsync(key, version, write, time.Token))
                : throw new CliException(
                    ExitCode.Precondition,
                    $"{server} does not support version {version} of {KafkaApi.Find(key)?.Name}. The source must "
                    + "speak the protocol of Kafka 2.1 or later.");
        }
        catch (Exception e) when (e is IOException or MalformedRequestException or OperationCanceledException)
        {
            Dispose();
            stop.ThrowIfCancellationRequested();
            string reason = e switch
            {
                OperationCanceledException => $"{server} did not respond in time",
                EndOfStreamException when login.User is null =>
                    $"{server} closed the connection. If it requires authentication, give --from-user",
                EndOfStreamException => $"{server} closed the connection. Check --from-user and its password",
                _ => e.Message,
            };
            throw new IOException(reason, e);
        }
    }

    /// <summary>Closes the connection. The next request opens another.</summary>
    public void Dispose()
    {
        _link?.Dispose();
        _link = null;
    }
}
