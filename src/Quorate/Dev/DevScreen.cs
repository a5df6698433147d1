using System.Diagnostics;
using System.Globalization;
using Quorate.Cli;
using Quorate.Doors;
using Quorate.Doors.Kinds;
using Quorate.Lab.Processes;

namespace Quorate.Dev;

/// <summary>What <c>dev</c> shows: lines that stay, and on a terminal one line below them that is rewritten in place.</summary>
internal sealed class DevScreen
{
    private static readonly TimeSpan PlainInterval = TimeSpan.FromSeconds(5);

    private readonly TextWriter _output;
    private readonly bool _isTerminal;
    private readonly bool _hasKeys;
    private string _shown = "";
    private string _lastState = "";
    private long _lastPlain;

    /// <summary>Creates the screen.</summary>
    /// <param name="output">Where to write.</param>
    /// <param name="isTerminal">True if a line can be rewritten.</param>
    /// <param name="hasKeys">True if keys can be read.</param>
    public DevScreen(TextWriter output, bool isTerminal, bool hasKeys)
    {
        _output = output;
        _isTerminal = isTerminal;
        _hasKeys = hasKeys;
    }

    // The classic console of Windows prints escape sequences as text.
    private static string ClearLine =>
        Platform.IsWindows ? $"\r{new string(' ', Math.Max(20, WindowWidth() - 1))}\r" : "\r\x1b[2K";

    /// <summary>The next key pressed, in lower case; zero if there is none.</summary>
    public char ReadKey() => _hasKeys && Console.KeyAvailable ? char.ToLowerInvariant(Console.ReadKey(intercept: true).KeyChar) : '\0';

    /// <summary>A line that stays.</summary>
    public void Line(string text)
    {
        if (_shown.Length > 0) { _output.Write(ClearLine); }
        _output.WriteLine(text);
        if (_shown.Length > 0) { _output.Write(_shown); }
        _output.Flush();
    }

    /// <summary>What there is, and what to type next.</summary>
    /// <param name="cluster">The nodes.</param>
    /// <param name="took">Until all were ready.</param>
    /// <param name="page">The console's link.</param>
    /// <param name="addresses">Where clients connect.</param>
    public void Ready(DevCluster cluster, TimeSpan took, string page, DevAddresses addresses)
    {
        Line(string.Create(CultureInfo.InvariantCulture, $"ready after {took.TotalSeconds:0.0} s"));
        Line($"Console and lab: {page}");
        Line("");
        Line("Clients can connect to any member:");
        Table.Write(
            _output,
            [
                Row("member", static node => node.Name),
                Row("etcd", node => addresses.Advertised(node.ClientPort)),
                .. DoorTable.Kinds.All.Select(
                    (kind, i) => Row(kind.Protocols, node => addresses.Advertised(node.KindPorts[i].Port))),
                Row("AWS (all)", node => addresses.Advertised(node.AwsPort)),
                Row("schemas", node => addresses.Advertised(node.RegistryPort)),
                Row("process", static node => node.Pid.ToString(CultureInfo.InvariantCulture)),
            ]);
        Line("");
        Line("In another terminal:");
        Line(
            Platform.IsWindows
                ? $"  $env:QUORATE_ENDPOINTS=\"{cluster.Endpoints}\""
                : $"  export QUORATE_ENDPOINTS={cluster.Endpoints}");
        Line("  quorate status");
        Line($"  etcdctl --endpoints {cluster.Nodes[0].ClientUrl} put greeting hello");
        foreach ((DoorKind kind, int port) in cluster.Nodes[0].KindPorts) { Line($"  {kind.Example(port)}"); }
        Line("");
        Line(
            _hasKeys
                ? "Keys: k kill -9 the leader, r restart dead members, i isolate the leader, m heal all faults, q quit"
                : "Ctrl-C stops all members.");

        string[] Row(string title, Func<DevNode, string> cell) => [$"  {title}", .. cluster.Nodes.Select(cell)];
    }

    /// <summary>Shows the state: in place on a terminal; else a line when it changes, and every 5 s while there are writes.</summary>
    public void Status(DevCluster cluster)
    {
        int up = cluster.Nodes.Count(n => n.Status is not null);
        string state = $"leader {cluster.Leader?.Name ?? "none"}  term {cluster.Term}  up {up}/{cluster.Nodes.Length}";
        string line = string.Create(
            CultureInfo.InvariantCulture, $"{state}  revision {cluster.Revision}  {cluster.WritesPerSecond:#,0} writes/s");
        if (_isTerminal)
        {
            int width = Math.Max(20, WindowWidth() - 1); // A line that wraps cannot be rewritten.
            _shown = line.Length > width ? line[..width] : line;
            _output.Write(ClearLine + _shown);
            _output.Flush();
            return;
        }

        bool isDue = cluster.WritesPerSecond > 0 && Stopwatch.GetElapsedTime(_lastPlain) >= PlainInterval;
        if (state == _lastState && !isDue) { return; }
        _lastState = state;
        _lastPlain = Stopwatch.GetTimestamp();
        Line(line);
    }

    /// <summary>Takes the rewritten line away: what follows is the end.</summary>
    public void EndStatus()
    {
        if (_shown.Length > 0) { _output.Write(ClearLine); }
        _shown = "";
    }

    private static int WindowWidth()
    {
        try
        {
            int width = Console.WindowWidth;
            return width > 0 ? width : 80; // A terminal that does not know its size says 0.
        }
        catch (IOException)
        {
            return 80;
        }
    }
}
