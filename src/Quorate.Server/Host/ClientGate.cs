using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Node.Peers;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>
/// Keeps clients from a starting member whose state may lack the cluster's lock. DESIGN.md explains the rules.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="hadData">False if it has started with an empty data directory.</param>
/// <param name="initial">Locks a new cluster; null without <c>--initial-root-password-file</c>.</param>
/// <param name="askPeers">Returns true if another member knows of the lock.</param>
/// <param name="log">Gets the reason for a long wait.</param>
internal sealed class ClientGate(
    INodeClient node, bool hadData, InitialLock? initial, Func<Task<bool>> askPeers, INodeLog log)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan WarnEvery = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when clients may be served. It is canceled if the member stops first.</summary>
    public Task Opened => _opened.Task;

    /// <summary>False if the member has started with an empty data directory.</summary>
    public bool HadData => hadData;

    /// <summary>The addresses at which the settings and the data directory expect other members.</summary>
    public static IEnumerable<PeerAddress> PeersOf(ClusterStart start, RunBook runs) =>
        runs.Peers.SelectMany(peer => runs.Of(peer).PeerUrls)
            .Select(static text => ServerUrl.TryParse(text, out ServerUrl? url) is null ? url : null)
            .OfType<ServerUrl>().Select(static url => new PeerAddress(NodeId.None, url.Host, url.Port, url.IsTls))
            .Concat(start.Peers.Where(peer => peer.Node != start.Node).SelectMany(static peer => peer.All))
            .DistinctBy(static address => address.HostAndPort);

    /// <summary>Runs until the gate is open.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        try
        {
            var isLockedElsewhere = new Lazy<Task<bool>>(askPeers);
            long warned = node.Time.GetTimestamp();
            while (await ObjectionAsync(isLockedElsewhere, stop) is { } reason)
            {
                if (node.Time.GetElapsedTime(warned) >= WarnEvery)
                {
                    log.Write(LogSeverity.Warning, "waiting-for-lock", new LogField("reason", reason));
                    warned = node.Time.GetTimestamp();
                }

                await Task.Delay(Pause, node.Time, stop);
            }

            _opened.TrySetResult();
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            _opened.TrySetCanceled(stop);
        }
    }

    private async ValueTask<string?> ObjectionAsync(Lazy<Task<bool>> isLockedElsewhere, CancellationToken stop)
    {
        const string Behind = "this member serves no client until it has the cluster's lock; start the other members";

        // An empty member replays the log, in which an unlock may follow a lock.
        bool isBehind = node.IsCatchingUp;
        if (node.Keyspaces.IsLocked) { return isBehind && !hadData ? Behind : null; }
        if (isBehind && (!isLockedElsewhere.Value.IsCompleted || await isLockedElsewhere.Value)) { return Behind; }
        if (initial is null) { return null; }
        if ((hadData || !isBehind) && await initial.IsLiftedAsync(stop))
        {
            const string Message = "an operator has unlocked the cluster, so --initial-root-password-file has no "
                + "effect; to lock it again, run 'quorate auth lock'";
            log.Write(LogSeverity.Warning, "setting", new LogField("message", Message));
            return null;
        }

        return isBehind ? Behind : await initial.AdvanceAsync(stop);
    }
}
