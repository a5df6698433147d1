using System.Collections.Immutable;
using System.Net.Security;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Wire;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs;

/// <summary>
/// Sends requests to the Kafka listener of one member, and fails over to the next: every member serves every request.
/// It retries until the timeout, except after a topic creation or deletion whose outcome is unknown.
/// </summary>
/// <param name="servers">At least one.</param>
/// <param name="tls">For those that use TLS.</param>
/// <param name="user">The user to log in as. If it is null, a certificate may name one.</param>
/// <param name="timeout">For one request with all its attempts.</param>
internal sealed class StreamClient(
    ImmutableArray<ServerUrl> servers, SslClientAuthenticationOptions tls, UserLogin? user, TimeSpan timeout)
    : KafkaClient, IDisposable
{
    private const short Produce = 0;
    private const int PauseMilliseconds = 100;
    private const int MostHangUps = 3;

    private readonly StreamClusterCheck _cluster = new(servers, tls, user);
    private StreamLink? _link;
    private int _next;

    /// <summary>How long one server may be silent before the next is tried. Default: the whole timeout.</summary>
    public TimeSpan? AttemptTimeout { get; init; }

    /// <summary>The options that an error recommends if a server seems to require authentication.</summary>
    public string LoginOptions { get; init; } = "--user or --cert";

    /// <summary>Opens a connection through the client port. Default: null, it connects to Kafka ports.</summary>
    public Func<Stream>? Tunnel { get; set; }

    /// <summary>Returns a <see cref="Tunnel"/> or null. It is called once if no Kafka port has ever answered.</summary>
    public Func<CancellationToken, Task<Func<Stream>?>>? FindTunnel { get; set; }

    /// <summary>True if the server that answered last serves that.</summary>
    public bool Serves(short key, short version) => _link?.Serves(key, version) == true;

    /// <inheritdoc/>
    /// <exception cref="CliException">There was no response in time.</exception>
    public override async Task<T> AskAsync<T>(
        short key, short version, Action<WireWriter> write, Func<WireReader, T> read, CancellationToken stop,
        TimeSpan more = default)
    {
        (var findTunnel, FindTunnel) = (FindTunnel, null);
        try
        {
            return await RetryAsync(key, version, write, read, more, stop);
        }
        catch (CliException e) when (e.Code == ExitCode.CannotConnect && findTunnel is not null)
        {
            Tunnel = await findTunnel(stop);
            if (Tunnel is null) { throw; }
            return await RetryAsync(key, version, write, read, more, stop);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _link?.Dispose();

    private async Task<T> RetryAsync<T>(
        short key, short version, Action<WireWriter> write, Func<WireReader, T> read, TimeSpan more,
        CancellationToken stop)
    {
        long end = Environment.TickCount64 + (long)(timeout + more).TotalMilliseconds;
        bool isRepeatable = key is not (TopicCalls.CreateTopics or TopicCalls.DeleteTopics);
        bool wasThere = _link is not null;
        int hangUps = 0;
        for (int attempts = 1; ; attempts++)
        {
            using var time = CancellationTokenSource.CreateLinkedTokenSource(stop);
            long longest = (long)((AttemptTimeout ?? timeout) + more).TotalMilliseconds;
            time.CancelAfter((int)Math.Clamp(Math.Min(longest, end - Environment.TickCount64), 1, int.MaxValue));
            ServerUrl server = servers[_next % servers.Length];
            bool isUnanswered = false;
            try
            {
                if (_link is null)
                {
                    _link = await (Tunnel is null
                        ? StreamLink.ConnectAsync(server, tls, user, time.Token)
                        : StreamLink.OverAsync(Tunnel(), server, time.Token));
                    if (Tunnel is null) { await _cluster.CheckAsync(server, _link, time.Token); }
                }

                wasThere = true;

                // A server that requires a login disconnects here, so that this is not taken for an unknown outcome.
                if (!isRepeatable) { await StreamClusterCheck.ClusterIdAsync(_link, time.Token); }
                isUnanswered = true;
                WireReader answer = await _link.CallAsync(key, version, write, time.Token);
                isUnanswered = false;
                return read(answer);
            }
            catch (Exception e) when (e is IOException or MalformedRequestException
                || (e is OperationCanceledException && !stop.IsCancellationRequested))
            {
                string what = e is EndOfStreamException ? "the server closed the connection"
                    : e is not OperationCanceledException ? TerminalText.Clean(e.Message)
                    : _link is not null ? "the request timed out"
                    : $"{server} did not respond in time: {StreamLink.RightPort}";
                Drop();
                if (isUnanswered && !isRepeatable)
                {
                    throw new CliException(
                        ExitCode.OutcomeUnknown, $"{server}: {what}. The request may still take effect.", e);
                }

                if (e is EndOfStreamException && user is null && ++hangUps == MostHangUps)
                {
                    throw new CliException(
                        ExitCode.Failed,
                        $"{server} closed the connection. If it requires authentication, give {LoginOptions}.", e);
                }

                if (!wasThere && attempts >= servers.Length)
                {
                    throw new CliException(ExitCode.CannotConnect, $"{what} (nothing was sent)", e);
                }

                if (Environment.TickCount64 >= end - PauseMilliseconds)
                {
                    ExitCode code = key == Produce ? ExitCode.OutcomeUnknown : ExitCode.Failed;
                    throw new CliException(code, $"{string.Join(", ", servers)}: {what}", e);
                }
            }

            await Task.Delay(PauseMilliseconds, stop);
        }
    }

    private void Drop()
    {
        _link?.Dispose();
        _link = null;
        _next++;
    }
}
