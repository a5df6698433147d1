using System.Globalization;
using System.IO.Pipelines;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Admin.Dashboard;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

/// <summary>What pages read of a state that changes under them.</summary>
public sealed class LiveStreamTests
{
    // The stream looks at the state without pauses, but the time after which it sends measurements never comes.
    private readonly FakeTime _time = new() { SkipsPausesUpTo = TimeSpan.FromMilliseconds(250) };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_page_gets_everything_once_and_then_what_has_changed()
    {
        var source = new Source();
        await using var live = new LiveStream(source, _time);
        await using var page = new Page(live);
        Assert.Equal(("state", """{"a":0,"same":true}"""), await page.NextAsync());
        source.Now = 1;
        Assert.Equal(("change", """{"a":1}"""), await page.NextAsync());
    }

    // Goal: measurements, which always differ a little, wait for a change that matters, and then come along.
    [Fact]
    public async Task Measurements_alone_are_not_sent_at_once()
    {
        var source = new Source { RoundTrip = 1 };
        await using var live = new LiveStream(source, _time);
        await using var page = new Page(live);
        await page.NextAsync();
        source.Now = 1;
        await page.NextAsync();
        source.RoundTrip = 2;
        int looks = source.Looks;
        await Eventually.TrueAsync(() => source.Looks >= looks + 3);
        source.Now = 2;
        Assert.Equal(("change", """{"a":2,"links":{"n1>n2":{"roundTrip":2}}}"""), await page.NextAsync());
    }

    // Goal: a browser whose connection broke goes on where it was, while another page keeps the changes coming.
    [Fact]
    public async Task A_page_that_comes_back_gets_what_it_missed()
    {
        var source = new Source();
        await using var live = new LiveStream(source, _time);
        await using var other = new Page(live);
        await other.NextAsync();
        long last = other.LastId;
        source.Now = 1;
        await other.NextAsync();
        source.Now = 2;
        await other.NextAsync();

        await using var back = new Page(live, last);
        Assert.Equal(("change", """{"a":1}"""), await back.NextAsync());
        Assert.Equal(("change", """{"a":2}"""), await back.NextAsync());
        await using var stranger = new Page(live, last - LiveStream.Kept - 1);
        Assert.Equal(("state", """{"a":2,"same":true}"""), await stranger.NextAsync());
    }

    // Goal: a page that reads nothing holds up nobody, takes no memory for what it missed, and gets everything when it reads again.
    [Fact]
    public async Task A_slow_page_skips_changes_and_then_gets_everything()
    {
        var source = new Source { Padding = new string('x', 100_000) };
        await using var live = new LiveStream(source, _time);
        await using var slow = new Page(live);
        await using var other = new Page(live);
        await other.NextAsync();
        for (int i = 1; i <= 12; i++)
        {
            lock (source.Gate)
            {
                source.Now = i;
                source.Padding = new string((char)('a' + i), 100_000); // More than the way to the page holds.
            }

            await other.NextAsync();
        }

        var names = new List<string>();
        string data;
        do
        {
            (string name, data) = await slow.NextAsync();
            names.Add(name);
        }
        while (!data.Contains("\"a\":12,", StringComparison.Ordinal));

        Assert.Equal("state", names[^1]);
        Assert.True(names.Count < 12, $"it got {names.Count} frames");
    }

    // Goal: the state is not asked for when nobody looks, and a failure ends the stream instead of leaving it silent.
    [Fact]
    public async Task Nobody_is_watched_for_when_no_page_is_open()
    {
        var source = new Source();
        await using var live = new LiveStream(source, _time);
        await using (var page = new Page(live)) { await page.NextAsync(); }
        await Eventually.TrueAsync(() => source.Watches == 0);

        await using var next = new Page(live);
        Assert.Equal("state", (await next.NextAsync()).Name);
        source.IsBroken = true;
        await Assert.ThrowsAnyAsync<InvalidOperationException>(() => next.Serving.WaitAsync(Stop));
    }

    private sealed class Source : IDashboardSource
    {
        private int _watches;

        public volatile int Now;

        public volatile bool IsBroken;

        public volatile string? Padding;

        public volatile int RoundTrip;

        public volatile int Looks;

        public Lock Gate { get; } = new();

        public int Watches => Volatile.Read(ref _watches);

        public JsonObject State()
        {
            if (IsBroken) { throw new InvalidOperationException("broken"); }
            using Lock.Scope held = Gate.EnterScope();
            Looks++;
            var state = new JsonObject { ["a"] = Now, ["same"] = true };
            if (RoundTrip > 0) { state["links"] = new JsonObject { ["n1>n2"] = new JsonObject { ["roundTrip"] = RoundTrip } }; }
            if (Padding is { } padding) { state["padding"] = padding; }
            return state;
        }

        public IDisposable Watch()
        {
            Interlocked.Increment(ref _watches);
            return new Watching(this);
        }

        private sealed class Watching(Source source) : IDisposable
        {
            public void Dispose() => Interlocked.Decrement(ref source._watches);
        }
    }

    // Reads server-sent events, as a browser does.
    private sealed class Page : IAsyncDisposable
    {
        private readonly Pipe _pipe = new(new PipeOptions(pauseWriterThreshold: 64 * 1024, resumeWriterThreshold: 32 * 1024));
        private readonly CancellationTokenSource _gone = new();
        private readonly StreamReader _reader;

        public Page(LiveStream live, long last = -1)
        {
            _reader = new StreamReader(_pipe.Reader.AsStream(), Encoding.UTF8);
            Serving = live.ServeAsync(_pipe.Writer.AsStream(), last, _gone.Token);
        }

        public Task Serving { get; }

        public long LastId { get; private set; }

        public async Task<(string Name, string Data)> NextAsync()
        {
            (string name, string data) = ("", "");
            while (await _reader.ReadLineAsync(Stop) is { } line)
            {
                if (line.Length == 0 && data.Length > 0) { return (name, data); }
                string value = line[(line.IndexOf(' ', StringComparison.Ordinal) + 1)..];
                if (line.StartsWith("id:", StringComparison.Ordinal)) { LastId = long.Parse(value, CultureInfo.InvariantCulture); }
                if (line.StartsWith("event:", StringComparison.Ordinal)) { name = value; }
                if (line.StartsWith("data:", StringComparison.Ordinal)) { data = value; }
            }

            throw new EndOfStreamException();
        }

        public async ValueTask DisposeAsync()
        {
            await _gone.CancelAsync();
            await _pipe.Reader.CompleteAsync();
            await Serving.ContinueWith(static _ => { }, Stop, TaskContinuationOptions.None, TaskScheduler.Default);
            _gone.Dispose();
        }
    }
}
