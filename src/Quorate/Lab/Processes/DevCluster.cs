using System.Diagnostics;
using Quorate.Cli;

namespace Quorate.Lab.Processes;

/// <summary>The child processes together, and the links between them.</summary>
internal sealed class DevCluster : IDisposable
{
    private static readonly TimeSpan RateSpan = TimeSpan.FromSeconds(0.5);

    private long _lastRevision;
    private long _lastAsked;

    /// <summary>Prepares the nodes.</summary>
    /// <param name="ports">Where they are reached.</param>
    /// <param name="held">Holds those ports, and provides further ones.</param>
    /// <param name="directory">For data and logs.</param>
    /// <param name="experiment">Needs ports of its own.</param>
    /// <param name="isDirect">There is nothing between them.</param>
    /// <param name="isTraced">They trace all requests.</param>
    /// <param name="addresses">Where their clients connect.</param>
    public DevCluster(
        NodePorts[] ports, DevPorts held, string directory, LabExperiment experiment, bool isDirect, bool isTraced,
        DevAddresses addresses)
    {
        string cluster = FoundersOf(ports);
        Nodes =
        [
            .. ports.Select((p, i) =>
                new DevNode($"n{i + 1}", p, held, directory, cluster, experiment, isDirect, isTraced, addresses)),
        ];
        if (!isDirect) { Links = new PeerLinks([.. ports.Zip(Nodes, static (p, node) => (p.Peer, (Func<int>)(() => node.PeerPort)))], id => Array.FindIndex(Nodes, node => node.Id == id)); }
    }

    /// <summary>All nodes, running or not.</summary>
    public DevNode[] Nodes { get; }

    /// <summary>What is between them; null: nothing that could be cut.</summary>
    public PeerLinks? Links { get; }

    /// <summary>What <c>--endpoints</c> takes.</summary>
    public string Endpoints => string.Join(',', Nodes.Select(n => n.ClientUrl));

    /// <summary>The node that leads. If two believe so, the one whose term is newer: the other will hear of it.</summary>
    public DevNode? Leader => Nodes.Where(static n => n.Status is { } s && s.Leader != 0 && s.Leader == s.Header.MemberId).MaxBy(static n => n.Status?.RaftTerm);

    /// <summary>Highest term seen in the last answers.</summary>
    public ulong Term => Nodes.Max(n => n.Status?.RaftTerm ?? 0);

    /// <summary>Highest revision seen in the last answers.</summary>
    public long Revision => Nodes.Max(n => n.Status?.Header.Revision ?? 0);

    /// <summary>Revisions per second between the last two questions.</summary>
    public double WritesPerSecond { get; private set; }

    /// <summary>Returns the value of <c>--initial-cluster</c>.</summary>
    public static string FoundersOf(NodePorts[] ports) =>
        string.Join(',', ports.Select((p, i) => $"n{i + 1}={DevNode.PeerUrlOf(p)}"));

    /// <summary>Starts all nodes and waits until each is ready.</summary>
    /// <exception cref="CliException">One ended, or the time is over.</exception>
    public async Task StartAsync(TimeSpan timeout, CancellationToken stop)
    {
        foreach (DevNode node in Nodes) { node.Start(); }
        long started = Stopwatch.GetTimestamp();
        bool[] ready = new bool[Nodes.Length];
        while (ready.Contains(false))
        {
            stop.ThrowIfCancellationRequested();
            if (Nodes.FirstOrDefault(n => n.ExitCode is not null) is { } ended)
            {
                string reason = await ended.ExitReasonAsync();
                throw new CliException(
                    ExitCode.Failed,
                    $"{ended.Name} exited with code {ended.ExitCode}:\n{reason}\nIts log: {ended.LogPath}");
            }

            if (Stopwatch.GetElapsedTime(started) > timeout)
            {
                throw new CliException(
                    ExitCode.Failed, $"not ready after {timeout.TotalSeconds:0} s; the logs are {string.Join(", ", Nodes.Select(n => n.LogPath))}");
            }

            bool[] answers = await Task.WhenAll(Nodes.Select((n, i) => ready[i] ? Task.FromResult(true) : n.IsReadyAsync()));
            answers.CopyTo(ready, 0);
            if (ready.Contains(false)) { await Task.Delay(20, stop); }
        }
    }

    /// <summary>Asks all nodes for their status. Who only wants to know soon need not wait: one that stands still takes its time.</summary>
    public async Task AskAsync()
    {
        Task answers = Task.WhenAll(Nodes.Select(n => n.AskAsync()));
        long now = Stopwatch.GetTimestamp();
        long revision = Revision;
        if (revision > 0 && Stopwatch.GetElapsedTime(_lastAsked, now) >= RateSpan) // 0: nobody answered, and the rate is told from the last answer on.
        {
            if (_lastAsked != 0 && revision >= _lastRevision) { WritesPerSecond = (revision - _lastRevision) / Stopwatch.GetElapsedTime(_lastAsked, now).TotalSeconds; }
            _lastRevision = revision;
            _lastAsked = now;
        }

        await answers;
    }

    /// <summary>Stops all nodes, gracefully for some seconds.</summary>
    public async Task StopAsync()
    {
        Links?.Mend(); // They hand leadership over, and say goodbye.
        foreach (DevNode node in Nodes) { node.BeginStop(); }
        await Task.WhenAll(Nodes.Select(n => n.EndAsync(TimeSpan.FromSeconds(15))));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (DevNode node in Nodes)
        {
            node.Kill();
            node.Dispose();
        }

        Links?.Dispose();
    }
}
