using System.Net;
using System.Net.Sockets;

namespace Quorate.Lab.Processes;

/// <summary>One connection through a relay: from who calls, and on to who is called.</summary>
internal sealed class RelayedConnection(Socket caller) : IDisposable
{
    private const int MostStartBytes = 512;
    private const int GlanceMicroseconds = 20_000;

    private readonly Socket _called = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly byte[] _start = new byte[MostStartBytes];
    private int _startBytes;
    private volatile RelayPipe[] _pipes = [];
    private volatile bool _isClosed;

    /// <summary>Between whom; null until that is known.</summary>
    public RelayedLink? Link { get; private set; }

    /// <summary>Small frames must not wait for each other.</summary>
    public void Prepare() => caller.NoDelay = _called.NoDelay = true;

    /// <summary>Reads until it is known who calls.</summary>
    /// <returns>False: whoever it was has gone before.</returns>
    public bool Recognize(Recognizer recognizer)
    {
        while (Link is null)
        {
            int count = _startBytes < _start.Length ? caller.Receive(_start.AsSpan(_startBytes)) : 0;
            if (count == 0) { return false; }
            _startBytes += count;
            Link = recognizer(_start.AsSpan(0, _startBytes));
        }

        return true;
    }

    /// <summary>Calls the other end as soon as the link lets it, and passes bytes on until both ends have closed.</summary>
    public void Run(Func<IPEndPoint> called)
    {
        while (!Link!.CanConnect)
        {
            if (!caller.Poll(GlanceMicroseconds, SelectMode.SelectRead)) { continue; }
            if (caller.Available == 0) { return; } // It has given up.
            Thread.Sleep(GlanceMicroseconds / 1000);
        }

        Platform.DisableLoopbackSynRetries(_called, "localhost");
        _called.Connect(called());
        RelayPipe there = new(caller, _called, Link.There);
        RelayPipe back = new(_called, caller, Link.Back);
        _pipes = [there, back];
        if (_isClosed) { return; }
        var answers = new Thread(() => back.Run([])) { IsBackground = true, Name = "quorate-lab-back" };
        answers.Start();
        there.Run(_start.AsSpan(0, _startBytes));
        if (Link.EndsWithCaller) { Dispose(); }
        answers.Join();
    }

    /// <summary>Breaks it, as a firewall does: both ends are told at once.</summary>
    public void Reset()
    {
        try
        {
            caller.LingerState = _called.LingerState = new LingerOption(enable: true, seconds: 0);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It has ended meanwhile.
        }

        Dispose();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isClosed = true;
        foreach (RelayPipe pipe in _pipes) { pipe.Break(); }
        caller.Dispose();
        _called.Dispose();
    }
}
