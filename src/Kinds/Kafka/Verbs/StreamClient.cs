using System.Collections.Immutable;
using System.Net.Security;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs;

/// <summary>
/// Asks the Kafka port of one server, and goes on at the next one when that fails: all of them serve everything. Each request that the verbs send can be sent twice, so it is, until
/// time is up.
/// </summary>
/// <param name="servers">At least one.</param>
/// <param name="tls">For those that have it.</param>
/// <param name="user">Who asks; null: nobody, or whom the certificate names.</param>
/// <param name="patience">For an answer, with all attempts.</param>
internal sealed class StreamClient(ImmutableArray<ServerUrl> servers, SslClientAuthenticationOptions tls, UserLogin? user, TimeSpan patience) : IDisposable
{
    private const short Produce = 0; // The only one that leaves something open if it is not answered.
    private const int PauseMilliseconds = 100;
    private const int MostHangUps = 3;

    private readonly StreamClusterCheck _cluster = new(servers, tls, user);
    private StreamLink? _link;
    private int _next;

    /// <summary>True if the server that answered last serves that.</summary>
    public bool Serves(short key, short version) => _link?.Serves(key, version) == true;

    /// <summary>Asks, and reads the answer.</summary>
    /// <param name="key">Of the kind of request.</param>
    /// <param name="version">Of its layout.</param>
    /// <param name="write">Writes it.</param>
    /// <param name="read">Reads the answer. What it says by <see cref="Demand"/> may lead to another attempt.</param>
    /// <param name="stop">Ends it.</param>
    /// <param name="more">How long the server may take by the request's own words.</param>
    /// <exception cref="CliException">No answer in time, or a refusal.</exception>
    public async Task<T> AskAsync<T>(short key, short version, Action<WireWriter> write, Func<WireReader, T> read, CancellationToken stop, TimeSpan more = default)
    {
        long end = Environment.TickCount64 + (long)(patience + more).TotalMilliseconds;
        bool wasThere = _link is not null;
        int hangUps = 0;
        for (int attempts = 1; ; attempts++)
        {
            using var time = CancellationTokenSource.CreateLinkedTokenSource(stop);
            time.CancelAfter((int)Math.Clamp(end - Environment.TickCount64, 1, int.MaxValue));
            try
            {
                if (_link is null)
                {
                    ServerUrl server = servers[_next % servers.Length];
                    _link = await StreamLink.ConnectAsync(server, tls, user, time.Token);
                    await _cluster.CheckAsync(server, _link, time.Token);
                }

                wasThere = true;
                return read(await _link.CallAsync(key, version, write, time.Token));
            }
            catch (Exception e) when (e is IOException or MalformedRequestException || (e is OperationCanceledException && !stop.IsCancellationRequested))
            {
                string what = e is not OperationCanceledException ? TerminalText.Clean(e.Message)
                    : _link is not null ? "no answer in time"
                    : $"{servers[_next % servers.Length]} does not answer in time: {StreamLink.RightPort}";
                Drop();
                if (e is EndOfStreamException && user is null && ++hangUps == MostHangUps)
                {
                    throw new CliException(ExitCode.Failed, $"{servers[0]} hangs up on us. If users are asked for there, give --user, or a certificate.", e);
                }

                if (!wasThere && attempts >= servers.Length) { throw new CliException(ExitCode.CannotConnect, $"{what} (nothing was sent)", e); }
                if (Environment.TickCount64 >= end - PauseMilliseconds) { throw new CliException(key == Produce ? ExitCode.OutcomeUnknown : ExitCode.Failed, $"{string.Join(", ", servers)}: {what}", e); }
            }

            await Task.Delay(PauseMilliseconds, stop);
        }
    }

    /// <summary>Goes on if nothing is wrong.</summary>
    /// <param name="error">What a server says.</param>
    /// <param name="subject">Of what.</param>
    /// <exception cref="IOException">It may work later, or elsewhere.</exception>
    /// <exception cref="CliException">It will not.</exception>
    public static void Demand(StreamError error, string subject)
    {
        string message = $"{TerminalText.Clean(subject)}: {WordsOf(error)}";
        switch (error)
        {
            case StreamError.None:
                return;
            case StreamError.RequestTimedOut or StreamError.NotEnoughReplicas or StreamError.NotLeaderOrFollower or StreamError.LeaderNotAvailable or StreamError.NotCoordinator
                or StreamError.CoordinatorNotAvailable or StreamError.CoordinatorLoadInProgress
                or StreamError.OffsetNotAvailable or StreamError.UnstableOffsetCommit:
                throw new IOException(message);
            case StreamError.UnknownTopicOrPartition or StreamError.GroupIdNotFound or StreamError.OffsetOutOfRange:
                throw new CliException(ExitCode.Precondition, message);
            default:
                throw new CliException(ExitCode.Failed, message);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _link?.Dispose();

    private void Drop()
    {
        _link?.Dispose();
        _link = null;
        _next++;
    }

    private static string WordsOf(StreamError error) => error switch
    {
        StreamError.UnknownTopicOrPartition => "there is no such topic or partition",
        StreamError.GroupIdNotFound => "there is no such group",
        StreamError.OffsetOutOfRange => "there is no such offset: it was deleted, or is yet to come",
        StreamError.InvalidTopic => "a topic cannot have that name",
        StreamError.TopicAuthorizationFailed or StreamError.GroupAuthorizationFailed or StreamError.ClusterAuthorizationFailed => "permission denied",
        StreamError.MessageTooLarge => "a record is larger than the topic takes (max.message.bytes)",
        StreamError.StorageError => "the disk is full or damaged, or the keyspace has reached its --quota-bytes; "
            + "see 'quorate health --keyspace NAME'",
        StreamError.RequestTimedOut or StreamError.NotEnoughReplicas or StreamError.LeaderNotAvailable
            or StreamError.CoordinatorNotAvailable or StreamError.CoordinatorLoadInProgress => "there is no leader",
        _ => $"refused ({error})",
    };
}
