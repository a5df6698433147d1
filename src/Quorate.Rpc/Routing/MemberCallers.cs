using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Node.Peers;
using Quorate.Rpc.Http2;

namespace Quorate.Rpc.Routing;

/// <summary>This node's connections to others for calls: one to each, made when the first call needs it, and closed when none has for a while.</summary>
internal sealed class MemberCallers(ICallConnections connections, DoorHost host, RequestMemory memory)
    : IAsyncDisposable
{
    private const long MostBytes = 64 * 1024 * 1024;
    private const long MostBytesOfOne = 16 * 1024 * 1024;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500); // After a failure: others are asked meanwhile.

    private readonly BytesUnderWay _underWay = new(MostBytes, memory: memory);
    private readonly ConcurrentDictionary<NodeId, Place> _places = new();
    private volatile bool _isEnding;

    /// <summary>The member's clock.</summary>
    public MemberClock Time => host.Options.Time;

    /// <summary>True if the member that serves a keyspace may delay its requests.</summary>
    public bool IsLimited(string keyspace) => host.Options.Throttles?.Find(keyspace) is { IsLimited: true };

    /// <summary>The connection to a member; null if it cannot be had now.</summary>
    public ValueTask<Http2Caller?> ToAsync(NodeId member)
    {
        Place place = _places.GetOrAdd(member, static (_, all) => new Place(new(MostBytesOfOne, all)), _underWay);
        return place.Caller is { IsOpen: true } caller ? new(caller) : new(ConnectAsync(member, place));
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _isEnding = true;
        foreach (Place place in _places.Values)
        {
            if (place.Connecting is { } connecting) { await connecting.ConfigureAwait(false); }
            if (place.Caller is { } caller) { await caller.DisposeAsync().ConfigureAwait(false); }
        }
    }

    private Task<Http2Caller?> ConnectAsync(NodeId member, Place place)
    {
        lock (place.Gate)
        {
            if (place.Connecting is { IsCompleted: false } connecting) { return connecting; }
            if (place.Caller is { IsOpen: true } caller) { return Task.FromResult<Http2Caller?>(caller); }
            if (_isEnding || Time.Milliseconds < place.NotBefore) { return Task.FromResult<Http2Caller?>(null); }
            return place.Connecting = Task.Run(() => OpenAsync(member, place));
        }
    }

    private async Task<Http2Caller?> OpenAsync(NodeId member, Place place)
    {
        try
        {
            if (connections.Connect(member) is { } connection)
            {
                return place.Caller = await Http2Caller.OpenAsync(
                    host.Open(connection), place.UnderWay, Patience, host.Options.CallClock).ConfigureAwait(false);
            }
        }
        catch (IOException)
        {
            // It has gone again.
        }

        place.NotBefore = Time.Milliseconds + (long)Pause.TotalMilliseconds;
        return null;
    }

    private sealed class Place(BytesUnderWay underWay)
    {
        private volatile Http2Caller? _caller;

        public Lock Gate { get; } = new();

        public BytesUnderWay UnderWay => underWay;

        public Http2Caller? Caller
        {
            get => _caller;
            set => _caller = value;
        }

        public Task<Http2Caller?>? Connecting { get; set; }

        public long NotBefore { get; set; }
    }
}
