using System.Diagnostics;
using System.Globalization;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.StateMachines.Transactions;

namespace Quorate.Host;

/// <summary>
/// What <c>dev</c> does to disk and clock of a server that it has started: lines on its stdin, <c>sync-delay 200</c> and <c>wall-clock +3600000</c>, both in milliseconds.
/// <c>die-before N</c> kills it before a round of its next transaction.
/// Only a server started with <c>--lab</c> has this, and nothing but its parent leads here.
/// </summary>
internal sealed class LabSurroundings
{
    /// <summary>The rounds that <c>die-before</c> can name.</summary>
    public const int Decide = 1, Settle = 2;

    private const long MostMilliseconds = 86_400_000;

    private readonly TurnedClock _clock = new();
    private volatile int _syncDelay;
    private volatile int _fatalRound;

    /// <summary>Creates them; as long as no line comes, disk and clock are as ever.</summary>
    /// <param name="sleep">Delays an fsync by that many milliseconds. Default: the thread sleeps.</param>
    public LabSurroundings(Action<int>? sleep = null) => Node = new NodeEnvironment
    {
        Files = root => new SlowFileSystem(new RealFileSystem(root), () => _syncDelay, sleep),
        Clock = _clock,
        UsesThrowawayKey = true,
    };

    /// <summary>For the node.</summary>
    public NodeEnvironment Node { get; }

    /// <summary>Gets what was done, so that nobody is misled by what follows from it.</summary>
    public INodeLog Log { get; set; } = NoLog.Instance;

    /// <summary>Kills this process if it is about to send the round that <c>die-before</c> has named.</summary>
    public void BeforeRound(TransactionCommand round)
    {
        if ((round, _fatalRound) is not ((TransactionCommand.Decide, Decide) or (TransactionCommand.Settle, Settle)))
        {
            return;
        }

        using Process self = Process.GetCurrentProcess();
        self.Kill();
    }

    /// <summary>Does what a line says; one that says nothing that is known does nothing.</summary>
    public void Take(string line)
    {
        string[] words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        bool isKnown = words.Length == 2 && long.TryParse(words[1], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long milliseconds)
            && Math.Abs(milliseconds) <= MostMilliseconds && TryDo(words[0], milliseconds);
        Log.Write(isKnown ? LogSeverity.Info : LogSeverity.Warning, isKnown ? "lab" : "lab-line-unknown", new LogField("line", line));
    }

    private bool TryDo(string what, long milliseconds)
    {
        switch (what)
        {
            case "sync-delay" when milliseconds >= 0: _syncDelay = (int)milliseconds; return true;
            case "die-before": _fatalRound = (int)milliseconds; return true;
            case "wall-clock": _clock.Ahead = TimeSpan.FromMilliseconds(milliseconds); return true;
            default: return false;
        }
    }

    private sealed class TurnedClock : TimeProvider
    {
        private long _ahead;

        public TimeSpan Ahead { set => Volatile.Write(ref _ahead, value.Ticks); }

        public override DateTimeOffset GetUtcNow() => System.GetUtcNow().AddTicks(Volatile.Read(ref _ahead));
    }
}
