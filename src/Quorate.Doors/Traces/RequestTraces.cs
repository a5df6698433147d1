using System.Collections.Immutable;
using System.Diagnostics;
using System.Net.Sockets;
using System.Threading.Channels;
using Quorate.Core;
using Quorate.Node;

namespace Quorate.Doors.Traces;

/// <summary>
/// Says which requests are traced, and makes their traces: doors tell of a request when it has ended, a moment later the members are asked what they did with its entry, and the whole
/// goes to the collector and to the dashboard. So nothing that members send each other for a request is any different. Any thread.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="members">All members, this one too.</param>
/// <param name="ask">Asks one of them as over its peer port.</param>
/// <param name="samplesPerMillion">Of the requests that come without a trace of their client's, and were a matter of the log, how many begin one.</param>
/// <param name="export">Sends traces to a collector, and does not throw; null: there is none.</param>
public sealed class RequestTraces(INodeClient node, Func<IReadOnlyList<ReportedNode>> members, ReportAsk ask, int samplesPerMillion, Func<IReadOnlyList<RequestTrace>, Task>? export) : IAsyncDisposable
{
    private const int Million = 1_000_000;
    private const int MostWaiting = 512;
    private const int MostRecent = 64;
    private const int MostRecentInSecond = 5; // Under a load people want to see some, and time to read them.

    // The others hear with the next heartbeat that an entry is agreed on: 100 ms by default.
    private static readonly TimeSpan Settling = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LongestEnd = TimeSpan.FromSeconds(2);

    private readonly Channel<TracedRequest> _waiting = Channel.CreateBounded<TracedRequest>(new BoundedChannelOptions(MostWaiting) { SingleReader = true });
    private readonly TaskCompletionSource _ends = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _running = Task.CompletedTask;
    private long _second;
    private int _inSecond;

    /// <summary>The last ones, for the dashboard.</summary>
    public Recent<RequestTrace> Recent { get; } = new(MostRecent);

    /// <summary>Begins to make traces.</summary>
    public void Start() => _running = Task.Run(() => node.Supervisor.RunAsync("traces", RunAsync));

    /// <summary>Whether a request is traced; cheap, since it is asked for each.</summary>
    /// <param name="traceParent">The header by which its client says what it belongs to (W3C Trace Context); null: there was none.</param>
    /// <param name="times">Where its time went in the node; null: it was no matter of the log, and without a client's trace there is nothing to see.</param>
    /// <param name="parent">The client's call; default if there is none.</param>
    public bool Wants(string? traceParent, RequestTimes? times, out ActivityContext parent) =>
        Wants(traceParent, maySample: times is not null, out parent);

    /// <summary>The same, for a request that says itself whether it is worth sampling.</summary>
    internal bool Wants(string? traceParent, bool maySample, out ActivityContext parent)
    {
        if (traceParent is not null && ActivityContext.TryParse(traceParent, null, isRemote: true, out parent)) { return (parent.TraceFlags & ActivityTraceFlags.Recorded) != 0; }
        parent = default;
        return maySample && samplesPerMillion > 0 && Random.Shared.Next(Million) < samplesPerMillion;
    }

    /// <summary>A request that is traced has ended. Under too many some are left out.</summary>
    /// <remarks>The console's requests are left out too, because its polls would displace those of clients.</remarks>
    public void Add(TracedRequest request)
    {
        if (!request.Request.IsFromConsole) { _waiting.Writer.TryWrite(request); }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _waiting.Writer.TryComplete();
        _ends.TrySetResult();

        // The waiting traces are still sent.
        await _running.WaitAsync(LongestEnd).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync()
    {
        while (await _waiting.Reader.WaitToReadAsync().ConfigureAwait(false))
        {
            await _ends.Task.WaitAsync(Settling, node.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var requests = new List<TracedRequest>();
            while (_waiting.Reader.TryRead(out TracedRequest? request)) { requests.Add(request); }
            ImmutableArray<RequestTrace> traces = await MakeAsync(requests).ConfigureAwait(false);
            foreach (RequestTrace trace in traces) { Keep(trace); }
            if (export is not null) { await export(traces).ConfigureAwait(false); }
        }
    }

    private async Task<ImmutableArray<RequestTrace>> MakeAsync(List<TracedRequest> requests)
    {
        IReadOnlyList<ReportedNode> all = members();
        (ShardId, LogIndex)[] entries = [.. requests.Select(EntryOf).Where(static entry => entry.Entry != LogIndex.Zero).Distinct()];
        (ReportedNode Node, Dictionary<(ShardId, LogIndex), EntryTimestamps> Moments)[] told = await Task.WhenAll(all.Select(member => Task.Run(() => (member, Ask(member, entries))))).ConfigureAwait(false);
        ClockLook clock = ClockLook.Now();
        return [.. requests.Select(Make)];

        RequestTrace Make(TracedRequest request)
        {
            NodeId leader = node.StatusOf(request.Shard)?.LeaderNode ?? NodeId.None;
            bool Leads(ReportedNode member) => leader != NodeId.None && (member.IsSelf ? leader == node.Node : leader == member.Address?.Node);
            IEnumerable<TracePart> parts = told.OrderByDescending(static one => one.Node.IsSelf).SelectMany(one =>
            {
                EntryTimestamps moments = one.Moments.GetValueOrDefault(EntryOf(request));
                return one.Node.IsSelf ? TraceParts.Own(one.Node.Name, request, moments, clock) : TraceParts.Other(one.Node.Name, moments, Leads(one.Node));
            });
            ActivityTraceId id = request.Span?.TraceId
                ?? (request.Parent.TraceId == default ? ActivityTraceId.CreateRandom() : request.Parent.TraceId);
            return new RequestTrace(request, id, all.FirstOrDefault(Leads)?.Name, [.. parts]);
        }
    }

    private static (ShardId Shard, LogIndex Entry) EntryOf(TracedRequest request) => (request.Shard, request.Request.Times?.Entry ?? LogIndex.Zero);

    // Blocks. Whoever does not answer is not in the traces.
    private Dictionary<(ShardId, LogIndex), EntryTimestamps> Ask(ReportedNode member, (ShardId, LogIndex)[] entries)
    {
        var known = new Dictionary<(ShardId, LogIndex), EntryTimestamps>();
        try
        {
            foreach ((ShardId, LogIndex)[] some in entries.Chunk(EntryQuestion.MostEntries))
            {
                long asked = ClockLook.Now().Unix;
                ReadOnlyMemory<byte> answer = ask(member, EntryQuestion.Write(some));
                foreach (((ShardId, LogIndex) entry, EntryTimestamps moments) in some.Zip(EntryQuestion.Read(answer.Span, some.Length, asked, ClockLook.Now().Unix))) { known[entry] = moments; }
            }
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            // It is not there, or not now.
        }

        return known;
    }

    private void Keep(RequestTrace trace)
    {
        long second = Environment.TickCount64 / 1000;
        if (second != _second) { (_second, _inSecond) = (second, 0); }
        if (_inSecond++ < MostRecentInSecond) { Recent.Add(trace); }
    }
}
