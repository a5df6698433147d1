using System.Collections.Immutable;
using System.Net.Security;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Kafka.Door.Wire;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs;

/// <summary>Keeps a command that was given several Kafka ports on one cluster, by the cluster id of Metadata.</summary>
internal sealed class StreamClusterCheck(
    ImmutableArray<ServerUrl> servers, SslClientAuthenticationOptions tls, UserLogin? user)
{
    private const short Metadata = 3;

    private static readonly TimeSpan SurveyTime = TimeSpan.FromSeconds(1);

    private (ServerUrl Server, string Cluster)? _first;

    /// <summary>Checks a new connection. With the first one it also asks each other server that answers soon.</summary>
    /// <exception cref="CliException">Two of the servers belong to different clusters.</exception>
    /// <exception cref="IOException">The connection has ended.</exception>
    public async Task CheckAsync(ServerUrl server, StreamLink link, CancellationToken stop)
    {
        if (servers.Length == 1) { return; }
        bool isFirst = _first is null;
        await CompareAsync(server, link, stop);
        foreach (ServerUrl other in servers.Where(other => isFirst && other != server))
        {
            using var time = CancellationTokenSource.CreateLinkedTokenSource(stop);
            time.CancelAfter(SurveyTime);
            try
            {
                using StreamLink second = await StreamLink.ConnectAsync(other, tls, user, time.Token);
                await CompareAsync(other, second, time.Token);
            }
            catch (Exception e) when (e is IOException or MalformedRequestException or OperationCanceledException)
            {
                // It is checked if the command ever fails over to it.
            }
        }
    }

    /// <summary>Asks a server for its cluster id.</summary>
    public static async Task<string> ClusterIdAsync(StreamLink link, CancellationToken stop)
    {
        WireReader answer = await link.CallAsync(Metadata, 4, WriteRequest, stop);
        answer.Int32();
        answer.List(static broker => (broker.Int32(), broker.String(), broker.Int32(), broker.NullableString()));
        return TerminalText.Clean(answer.NullableString() ?? "");

        static void WriteRequest(WireWriter to)
        {
            to.Count(0); // No topics.
            to.Bool(false);
        }
    }

    private async Task CompareAsync(ServerUrl server, StreamLink link, CancellationToken stop)
    {
        string cluster = await ClusterIdAsync(link, stop);
        (ServerUrl first, string expected) = _first ??= (server, cluster);
        if (cluster == expected) { return; }
        throw new CliException(
            ExitCode.Precondition,
            $"the endpoints belong to different clusters: {first} (cluster {expected}); {server} (cluster {cluster}). "
            + "Name the members of one cluster only");
    }
}
