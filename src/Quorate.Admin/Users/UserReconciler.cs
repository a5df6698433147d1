using Quorate.Core;
using Quorate.Node;

namespace Quorate.Admin;

/// <summary>
/// Keeps the copies of the cluster's users up to date while this member leads the default keyspace. It completes what a
/// command could not, and serves the keyspaces that servers create, restore or recover. It also runs
/// <see cref="PasswordExpiry"/>.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="spreader">Copies the users.</param>
internal sealed class UserReconciler(INodeClient node, UserSpreader spreader) : IAsyncDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    // Copies are compared without a known reason too, since a recovered keyspace may have lost its last one.
    private static readonly TimeSpan BetweenComparisons = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MorePerKeyspace = TimeSpan.FromMilliseconds(10);

    private readonly CancellationTokenSource _stop = new();
    private readonly UserSpreader _spreader = spreader;
    private readonly PasswordExpiry _expiry = new(node);
    private Task _running = Task.CompletedTask;

    /// <summary>Starts the background task.</summary>
    public void Start() => _running = node.Supervisor.RunAsync("cluster-users", RunAsync, _stop.Token);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested) { return; }
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        CancellationToken stop = _stop.Token;
        (KeyspaceList? List, long? Revision) done = default;
        long compared = 0;
        while (true)
        {
            await Task.Delay(Period, node.Time.Coalescing, stop).ConfigureAwait(false);
            await _expiry.RetireAsync(stop).ConfigureAwait(false);
            if (!_spreader.LeadsDefault || !await _spreader.IsInUseAsync(stop).ConfigureAwait(false)) { continue; }
            KeyspaceList list = node.Keyspaces;
            long? revision = (await _spreader.StateAsync(stop).ConfigureAwait(false))?.Revision;
            bool isDue = node.Time.GetElapsedTime(compared) > BetweenComparisons + (list.Count * MorePerKeyspace);
            if (done == (list, revision) && !isDue) { continue; }
            done = await _spreader.TrySpreadAsync(stop).ConfigureAwait(false) ? (list, revision) : default;
            compared = node.Time.GetTimestamp();
        }
    }
}
