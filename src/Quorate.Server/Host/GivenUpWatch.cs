using System.Net.Sockets;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Node.Peers;
using Quorate.Replication;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;

namespace Quorate.Host;

/// <summary>
/// Runs the rounds of a <see cref="SplitBrainDetector"/>, and carries its questions to the peer ports.
/// </summary>
internal sealed class GivenUpWatch(RealFileSystem files, PeerStreamFactory streams) : IAsyncDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly SplitBrainDetector _watch = new(files);
    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<string, Task<ReadOnlyMemory<byte>>> _asking = [];
    private Task _running = Task.CompletedTask;

    /// <inheritdoc cref="SplitBrainDetector.HandleRequest"/>
    public byte[]? Answer(ReadOnlySpan<byte> question) => _watch.HandleRequest(question);

    /// <summary>Begins to watch.</summary>
    public void Start(NodeRuntime node) =>
        _running = Task.Run(() => node.Supervisor.RunAsync("identity-watch", () => RunAsync(node), _stop.Token));

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync(NodeRuntime node)
    {
        while (!node.DeclaredLost.IsCompleted)
        {
            if (node.Level >= FeatureLevel.DeclaredLostChecks && await DescribeAsync(node))
            {
                await TakeAnswersAsync(node);
                AskMembers();
            }

            await Task.Delay(Period, node.Time, _stop.Token);
        }
    }

    private async Task<bool> DescribeAsync(NodeRuntime node)
    {
        using IReadView? view = (await node.ReadAsync(node.ClusterShard, ReadLevel.Local, _stop.Token)).View;
        if (view is null) { return false; }
        KnownMember[] peers =
        [
            .. MemberQueries.All(view).Where(member => member.Id != node.Node.Value)
                .Select(static peer => new KnownMember(new(peer.Id), 0, string.Join(' ', peer.PeerUrls))),
        ];
        _watch.BeginRound(node.Cluster, node.Node, peers, node.LostMembers, GivenUpAt);
        return true;
    }

    private long GivenUpAt() =>
        new DateTimeOffset(File.GetLastWriteTimeUtc(Path.Combine(files.Root, "given-up"))).ToUnixTimeMilliseconds();

    private async Task TakeAnswersAsync(NodeRuntime node)
    {
        foreach (string key in _asking.Where(static one => one.Value.IsCompleted).Select(one => one.Key).ToArray())
        {
            _asking.Remove(key, out Task<ReadOnlyMemory<byte>>? asked);
            if (_watch.HandleReply((await asked!).Span) is var (by, members))
            {
                await node.YieldToSurvivorsAsync(by, members);
            }
        }
    }

    // No address waits for another, because those of a lost region may not answer until the timeout.
    private void AskMembers()
    {
        foreach ((KnownMember member, byte[] question) in _watch.BuildRequests())
        {
            foreach (string text in member.PeerUrls.Split(' '))
            {
                string key = $"{member.Id.Value:x} {text}";
                if (_asking.ContainsKey(key) || ServerUrl.TryParse(text, out ServerUrl? url) is not null) { continue; }
                _asking[key] = Task.Factory.StartNew(
                    () => Ask(url!, question), CancellationToken.None, TaskCreationOptions.LongRunning,
                    TaskScheduler.Default);
            }
        }
    }

    private ReadOnlyMemory<byte> Ask(ServerUrl url, byte[] question)
    {
        try
        {
            var address = new PeerAddress(NodeId.None, url.Host, url.Port, url.IsTls);
            return PeerInquiry.Query(streams, address, question, Timeout);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return default;
        }
    }
}
