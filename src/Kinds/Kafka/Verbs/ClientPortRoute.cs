using Quorate.Apply;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Kafka.Machine;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs;

/// <summary>Reaches a Kafka keyspace through the client port, as all other commands do.</summary>
/// <param name="urls">The client URLs.</param>
/// <param name="access">The keyspace, the login and the TLS settings.</param>
/// <param name="timeout">The time for one RPC.</param>
internal sealed class ClientPortRoute(Uri[] urls, EndpointAccess access, TimeSpan timeout) : IDisposable
{
    private readonly RpcClient _cluster = (access with { Keyspace = null }).Connect(urls);
    private RemoteLink? _link;

    private string Keyspace => access.Keyspace ?? KafkaKind.Machine.Name;

    /// <summary>Like <see cref="OpenAsync"/>, but returns null if the addresses are not client ports.</summary>
    public async Task<Func<Stream>?> TryOpenAsync(CancellationToken stop)
    {
        try
        {
            await ClusterIdAsync(stop); // An unknown port must not get the password.
        }
        catch (RpcFailure)
        {
            return null;
        }

        return await OpenAsync(local: null, stop);
    }

    /// <summary>Returns a function that opens connections, or null if the user must use a Kafka port.</summary>
    /// <param name="local">The default Kafka port. It is accepted only if it belongs to this cluster.</param>
    /// <param name="stop">Cancels the command.</param>
    public async Task<Func<Stream>?> OpenAsync(ServerUrl? local, CancellationToken stop)
    {
        try
        {
            var list = await _cluster.CallAsync(Rpcs.KeyspaceList, new() { Name = Keyspace }, timeout, stop);
            await RemoteLink.GreetAsync(_cluster, stop);
            if (list.Keyspaces.Any(one => one.Name == Keyspace && one.Kind == KafkaKind.Machine.Name))
            {
                return (_link = new(_cluster, access.Connect(urls), Keyspace, timeout, stop)).Open;
            }

            await RequireOwnAsync(
                local, $"the cluster has no Kafka keyspace named {Keyspace}; --keyspace chooses another", stop);
        }
        catch (RpcFailure e) when (e.Kind == FailureKind.Final)
        {
            await RequireOwnAsync(local, $"the client port does not serve this command ({e.Message})", stop);
        }
        catch (RpcFailure e)
        {
            throw VerbCalls.Explain(e, isWrite: false);
        }

        return null;
    }

    public void Dispose()
    {
        _link?.Dispose();
        _cluster.Dispose();
    }

    private async Task RequireOwnAsync(ServerUrl? local, string reason, CancellationToken stop)
    {
        if (local is null || !await IsOwnAsync(local, stop))
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{reason}. Name the cluster's Kafka port with --endpoints or {StreamOptions.Variable}.");
        }
    }

    private async Task<ulong> ClusterIdAsync(CancellationToken stop)
    {
        using RpcClient anonymous = (access with { User = null, Keyspace = null }).Connect(urls);
        return (await anonymous.CallAsync(Rpcs.MemberList, new(), timeout, stop)).Header.ClusterId;
    }

    private async Task<bool> IsOwnAsync(ServerUrl local, CancellationToken stop)
    {
        using var time = CancellationTokenSource.CreateLinkedTokenSource(stop);
        time.CancelAfter(timeout);
        try
        {
            ulong cluster = await ClusterIdAsync(stop);
            using StreamLink link = await StreamLink.ConnectAsync(local, new(), access.User, time.Token);
            string id = await StreamClusterCheck.ClusterIdAsync(link, time.Token);
            return id.StartsWith($"{cluster:x16}-", StringComparison.Ordinal);
        }
        catch (Exception e) when (e is IOException or RpcFailure or CliException
            || (e is OperationCanceledException && !stop.IsCancellationRequested))
        {
            return false;
        }
    }
}
