using Google.Protobuf;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;

namespace Quorate.Etcd.Door;

/// <summary>
/// Watches, each with its id and the revision after the last one that its client was told of. That follows from the headers: a response of events tells all up to its header's revision,
/// as a notice of progress does.
/// </summary>
internal sealed class CarriedWatches : ResumableStream
{
    /// <summary>The id in an answer that is about all watches of the stream, or about none.</summary>
    public const long AllWatches = -1;

    private readonly Lock _gate = new();
    private readonly SortedDictionary<long, WatchCreateRequest> _live = []; // As another member would be asked for them. The least first: 0 is the id that a member gives by itself.
    private readonly List<WatchRequest> _open = []; // Not answered yet.
    private readonly HashSet<long> _reborn = []; // Asked for by the opening, and not answered yet.
    private bool _isInParts;
    private bool _hasLost; // A watch that the next member refuses: the client has to hear it from that member itself.

    /// <inheritdoc/>
    public override bool CanGoOn
    {
        get { lock (_gate) { return !_isInParts && !_hasLost; } }
    }

    /// <inheritdoc/>
    public override bool MustEnd
    {
        get { lock (_gate) { return _hasLost; } }
    }

    /// <inheritdoc/>
    public override ResumableStream After(ResumableStream served)
    {
        lock (_gate)
        {
            if (_reborn.Count + _open.Count == 0) { return served; }

            // An idle watch has had no response, and the store may have been compacted since its last one.
            foreach ((long id, WatchCreateRequest known) in ((CarriedWatches)served)._live)
            {
                if (_live.TryGetValue(id, out WatchCreateRequest? watch))
                {
                    watch.StartRevision = Math.Max(watch.StartRevision, known.StartRevision);
                }
            }

            return this;
        }
    }

    /// <summary>Adds a watch that this node has served.</summary>
    /// <param name="id">Its id.</param>
    /// <param name="next">What it wants, from the first revision on that the client was not told of.</param>
    public void Add(long id, WatchCreateRequest next) => _live.Add(id, next);

    /// <inheritdoc/>
    public override IReadOnlyList<IMessage> Opening()
    {
        lock (_gate)
        {
            _reborn.Clear();
            var requests = new List<IMessage>();
            foreach ((long id, WatchCreateRequest watch) in _live)
            {
                _reborn.Add(id);
                WatchCreateRequest request = watch.Clone();
                request.WatchId = id;
                requests.Add(new WatchRequest { CreateRequest = request });
            }

            return [.. requests, .. _open];
        }
    }

    /// <inheritdoc/>
    public override void Sent(IMessage request)
    {
        var asked = (WatchRequest)request;
        lock (_gate)
        {
            // What is about no watch is not answered.
            bool isHeard = asked.CreateRequest is not null || _live.Count > 0 || _open.Exists(static one => one.CreateRequest is not null);
            if (isHeard) { _open.Add(asked); }
        }
    }

    /// <inheritdoc/>
    public override bool Told(ReadOnlyMemory<byte> response)
    {
        EncodedWatchResponse told = EncodedWatchResponse.Parser.ParseFrom(response.Span);
        long next = told.Header.Revision + 1;
        lock (_gate)
        {
            if (told.Created) { return TakeCreated(told, next); }
            if (told.Canceled)
            {
                _live.Remove(told.WatchId);
                _open.RemoveAll(request => request.CancelRequest?.WatchId == told.WatchId);
                return true;
            }

            _isInParts = told.Fragment;
            if (_isInParts) { return true; }
            if (told.WatchId == AllWatches) { _open.RemoveAll(static request => request.ProgressRequest is not null); }
            foreach ((long id, WatchCreateRequest watch) in _live)
            {
                if (id == told.WatchId || told.WatchId == AllWatches) { watch.StartRevision = Math.Max(watch.StartRevision, next); }
            }

            return true;
        }
    }

    // Watches are answered in the order in which they are asked for: first those of the opening.
    private bool TakeCreated(EncodedWatchResponse told, long next)
    {
        if (_reborn.Count > 0)
        {
            _hasLost |= told.Canceled || !_reborn.Remove(told.WatchId);
            return false;
        }

        int place = _open.FindIndex(static request => request.CreateRequest is not null);
        if (place < 0) { return true; }
        WatchCreateRequest watch = _open[place].CreateRequest;
        _open.RemoveAt(place);
        if (told.Canceled) { return true; }
        if (watch.StartRevision == 0) { watch.StartRevision = next; }
        _live[told.WatchId] = watch;
        return true;
    }
}
