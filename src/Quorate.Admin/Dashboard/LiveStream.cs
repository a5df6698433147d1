using System.Collections.Frozen;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Quorate.Doors.Dashboard;
using Quorate.Node;

namespace Quorate.Admin.Dashboard;

/// <summary>
/// The state for all open pages: looked at four times a second while there is one, and sent as it has changed. A page that cannot keep up, or comes back after more than
/// <see cref="Kept"/> changes, gets everything.
/// </summary>
internal sealed class LiveStream(IDashboardSource source, TimeProvider? clock = null) : IAsyncDisposable
{
    /// <summary>Changes that a page may have missed.</summary>
    public const int Kept = 64;

    private const int MostWaiting = 4;

    // What is never quite the same twice. A change of these alone waits, or an idle cluster would keep browsers busy.
    private static readonly FrozenSet<string> Measured = FrozenSet.ToFrozenSet(["rates", "calls", "sync", "roundTrip", "clock", "queues", "memory", "disk", "heard"], StringComparer.Ordinal);
    private static readonly TimeSpan BetweenMeasured = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(15);

    private readonly TimeProvider _clock = clock ?? MemberClock.Real;
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _end = new();
    private readonly List<Reader> _readers = [];
    private readonly Queue<byte[]> _recent = [];
    private JsonObject? _state; // Null: nobody looks.
    private long _id = Random.Shared.NextInt64(1L << 52); // A page that comes back to another server must not take its changes for ours.
    private long _sent; // When the last change was, by the clock's stamps.
    private Task _looking = Task.CompletedTask;

    /// <summary>Pages that are open.</summary>
    public int Readers
    {
        get { lock (_gate) { return _readers.Count; } }
    }

    /// <summary>Writes frames until the page goes or the server stops.</summary>
    /// <param name="output">Server-sent events.</param>
    /// <param name="last">The last change that the page has, or -1.</param>
    /// <param name="stop">The page has gone.</param>
    public async Task ServeAsync(Stream output, long last, CancellationToken stop)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, _end.Token);
        Reader reader = Enter(last);
        try
        {
            while (true)
            {
                using var silence = new CancellationTokenSource(Silence, _clock);
                using var patience = CancellationTokenSource.CreateLinkedTokenSource(either.Token, silence.Token);
                byte[] frame;
                try
                {
                    frame = await reader.Frames.Reader.ReadAsync(patience.Token).ConfigureAwait(false);
                }
                catch (OperationCanceledException) when (!either.IsCancellationRequested)
                {
                    frame = ":\n\n"u8.ToArray(); // Proxies and browsers close what is silent.
                }

                await output.WriteAsync(frame, either.Token).ConfigureAwait(false);
                await output.FlushAsync(either.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            // The usual end.
        }
        finally
        {
            lock (_gate) { _readers.Remove(reader); }
        }
    }

    /// <summary>Ends all streams.</summary>
    public void End() => _end.Cancel();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        End();
        Task looking;
        lock (_gate) { looking = _looking; }
        await looking.ConfigureAwait(false);
        _end.Dispose();
    }

    private Reader Enter(long last)
    {
        var reader = new Reader();
        lock (_gate)
        {
            _readers.Add(reader);
            if (_state is not null)
            {
                long missed = _id - last;
                reader.Give(missed >= 0 && missed <= _recent.Count ? [.. _recent.TakeLast((int)missed).SelectMany(static frame => frame)] : Frame("state", _state));
            }
            else if (_looking.IsCompleted)
            {
                _looking = Task.Run(LookAsync);
            }
        }

        return reader;
    }

    private async Task LookAsync()
    {
        try
        {
            using IDisposable watch = source.Watch();
            while (Look()) { await Task.Delay(Interval, _clock, _end.Token).ConfigureAwait(false); }
        }
        catch (OperationCanceledException) when (_end.IsCancellationRequested)
        {
            // The server stops.
        }
        catch (Exception e)
        {
            lock (_gate)
            {
                Forget();
                foreach (Reader reader in _readers) { reader.Frames.Writer.TryComplete(e); } // Who serves the page tells it, and writes the log.
            }
        }
    }

    // False: nobody is there any more, and the next one to come begins anew.
    private bool Look()
    {
        JsonObject state = source.State();
        lock (_gate)
        {
            if (_readers.Count == 0)
            {
                Forget();
                return false;
            }

            JsonObject? patch = _state is null ? null : MergePatch.Between(_state, state);
            if (patch is not null && IsMeasured(patch) && _clock.GetElapsedTime(_sent) < BetweenMeasured) { state = _state!; }
            else if (patch is not null)
            {
                _id++;
                _sent = _clock.GetTimestamp();
                _recent.Enqueue(Frame("change", patch));
                if (_recent.Count > Kept) { _recent.Dequeue(); }
                foreach (Reader reader in _readers.Where(static reader => !reader.IsBehind)) { reader.Give(_recent.Last()); }
            }

            _state = state;
            byte[]? whole = null;
            foreach (Reader reader in _readers.Where(static reader => reader.IsBehind && reader.Frames.Reader.Count == 0)) { reader.Give(whole ??= Frame("state", _state)); }
        }

        return true;
    }

    private static bool IsMeasured(JsonObject patch) => patch.All(static member => Measured.Contains(member.Key) || (member.Value is JsonObject inner && IsMeasured(inner)));

    private void Forget()
    {
        _state = null;
        _recent.Clear();
        _id++;
        _looking = Task.CompletedTask;
    }

    // A browser whose connection broke tries again after `retry`.
    private byte[] Frame(string name, JsonObject data) =>
    [
        .. Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"retry: 1000\nid: {_id}\nevent: {name}\ndata: ")),
        .. DashboardJson.Bytes(data),
        .. "\n\n"u8,
    ];

    private sealed class Reader
    {
        public Channel<byte[]> Frames { get; } = Channel.CreateBounded<byte[]>(MostWaiting);

        /// <summary>It has missed something, and gets everything once it has read what waits for it.</summary>
        public bool IsBehind { get; private set; } = true;

        public void Give(byte[] frame) => IsBehind = !Frames.Writer.TryWrite(frame);
    }
}
