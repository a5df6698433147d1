namespace Quorate.Checking.Checkers.Etcd;

/// <summary>Checks each watch's events against the changes that the replay found.</summary>
/// <remarks>
/// The rules are etcd's watch guarantees, plus checks of event contents. Filter: a watch delivers only the requested
/// keys and event types. Ordered: revisions increase. Unique: no event repeats. Atomic: one response holds all events
/// of a revision. Resumable: the first event is the first change since the start revision. Reliable: no event is
/// skipped. Bookmarkable: a progress notification follows all events up to its revision. isCreate: an event has version
/// 1 exactly if it created the key. prevKV: an event reports the key's previous version correctly.
/// </remarks>
internal sealed class WatchRules
{
    private readonly IReadOnlyList<Change> _changes;
    private readonly ILookup<string, Change> _byKey;
    private readonly long _compacted;
    private readonly Findings _findings;

    /// <param name="table">The table after the replay.</param>
    /// <param name="compacted">The greatest revision that may have been compacted; 0 if none.</param>
    /// <param name="findings">Receives the violations.</param>
    public WatchRules(StoreTable table, long compacted, Findings findings)
    {
        _changes = table.Changes;
        _byKey = table.Changes.ToLookup(c => c.Key);
        _compacted = compacted;
        _findings = findings;
    }

    /// <summary>Checks all watches.</summary>
    /// <returns>The number of watches.</returns>
    /// <exception cref="HistoryException">A process waits for a watch that it did not open.</exception>
    public int Check(EtcdOperation[] operations)
    {
        int count = 0;
        foreach (IGrouping<int, EtcdOperation> process in operations
            .Where(o => o.Request is EtcdRequest.Watch or EtcdRequest.WatchNext).GroupBy(o => o.Source.Process))
        {
            WatchStream? watch = null;
            foreach (EtcdOperation operation in process)
            {
                if (operation.Request is EtcdRequest.Watch request)
                {
                    count++;
                    watch?.Check();
                    IEnumerable<Change> changes = request.Span.IsSingle ? _byKey[request.Span.Key] : _changes.Where(c => request.Span.Contains(c.Key));
                    watch = new WatchStream(operation, request, [.. changes.Where(c => c.IsPut ? !request.NoPut : !request.NoDelete)], _compacted, _findings);
                }
                else if (watch is null)
                {
                    throw new HistoryException(
                        operation.Source.Invoke.Line, $"process {process.Key} waits for a watch, but opened none: \"watch\" comes before \"watch-next\".");
                }
                else if (operation.Response is EtcdResponse.WatchNext response)
                {
                    watch.AddResponse(operation, response);
                }
            }

            watch?.Check();
        }

        return count;
    }

    // `changes` are the changes that the watch must deliver, in revision order.
    private sealed class WatchStream(EtcdOperation openOperation, EtcdRequest.Watch request, Change[] changes, long compacted, Findings findings)
    {
        // The items that the watch received, in order of arrival. An item is either a progress notification, which has
        // its revision in the second field and no events, or a group of events of one revision, which has 0 in the
        // second field.
        private readonly List<(EtcdOperation By, long Notice, EtcdEvent[] Events)> _received = [];
        private int _nextChange;
        private long _lastRevision;

        // The first revision to deliver. It is 0 (unknown) if the request named no start revision and the history does
        // not record the revision at which the watch was created. The first response then determines the value.
        private long _startRevision = request.StartRevision > 0
            ? request.StartRevision
            : openOperation.Revision > 0 ? openOperation.Revision + 1 : 0;

        /// <summary>Records a response: a progress notification, or events grouped by revision.</summary>
        public void AddResponse(EtcdOperation operation, EtcdResponse.WatchNext response)
        {
            if (response.IsProgress) { _received.Add((operation, response.Revision, [])); }
            int next = 0;
            while (next < response.Events.Length)
            {
                int end = next + 1;
                while (end < response.Events.Length && response.Events[end].Kv.Mod == response.Events[next].Kv.Mod) { end++; }
                _received.Add((operation, 0, response.Events[next..end]));
                next = end;
            }
        }

        /// <summary>
        /// First checks the order, uniqueness and filtering of the received events, and then checks that no change is
        /// missing. In the opposite order, a reordered event would be reported as missing.
        /// </summary>
        public void Check()
        {
            if (!CheckOrderAndFilters()) { return; }
            foreach ((EtcdOperation op, long progress, EtcdEvent[] events) in _received)
            {
                if (!(progress > 0 ? CheckProgress(op, progress) : CheckRevision(op, events[0].Kv.Mod, events)))
                {
                    return;
                }
            }
        }

        private bool CheckOrderAndFilters()
        {
            var seen = new HashSet<(string, long, bool)>();
            (EtcdOperation? previous, EtcdOperation? progress) = (null, null);
            (long last, long progressRevision) = (0, 0);
            foreach ((EtcdOperation op, long revision, EtcdEvent[] events) in _received)
            {
                if (revision > 0)
                {
                    if (revision < last)
                    {
                        return Report(
                            "bookmarkable",
                            $"it received a progress notice for revision {revision} after an event of revision {last}",
                            previous, op);
                    }

                    if (revision > progressRevision) { (progressRevision, progress) = (revision, op); }
                    continue;
                }

                if (!CheckEvents(op, previous, events, seen)) { return false; }
                long received = events[0].Kv.Mod;
                if (received < last)
                {
                    return Report("ordered", $"it received revision {received} after revision {last}", previous, op);
                }

                if (received == last) { return Report("atomic", $"the events of revision {received} came in more than one response", previous, op); }
                if (received <= progressRevision)
                {
                    return Report(
                        "bookmarkable",
                        $"it received revision {received} after a progress notice for revision {progressRevision}",
                        progress, op);
                }

                (last, previous) = (received, op);
            }

            return true;
        }

        private bool CheckEvents(EtcdOperation op, EtcdOperation? previous, EtcdEvent[] events, HashSet<(string, long, bool)> seen)
        {
            foreach (EtcdEvent e in events)
            {
                if (!request.Span.Contains(e.Kv.Key) || (e.IsPut ? request.NoPut : request.NoDelete))
                {
                    return Report("filter", $"it received \"{e}\", which it did not request", op);
                }

                if (!seen.Add((e.Kv.Key, e.Kv.Mod, e.IsPut)) && changes.Count(c => c.Revision == e.Kv.Mod && c.Key == e.Kv.Key && c.IsPut == e.IsPut) < 2)
                {
                    return Report("unique", $"it received an event twice: {e}", previous, op);
                }
            }

            return true;
        }

        private bool CheckProgress(EtcdOperation op, long revision)
        {
            if (!AdvanceTo(revision + 1, "bookmarkable", "A progress notice for a later revision came before it", op)) { return false; }
            if (_startRevision == 0) { _startRevision = revision + 1; }
            return true;
        }

        private bool CheckRevision(EtcdOperation op, long revision, EtcdEvent[] events)
        {
            if (revision < _startRevision)
            {
                return Report(
                    "resumable", $"it starts at revision {_startRevision}, but received revision {revision}", op);
            }

            if (_startRevision == 0) { _startRevision = revision; }
            if (!AdvanceTo(revision, _lastRevision == 0 ? "resumable" : "reliable", "A later event came", op))
            {
                return false;
            }

            _lastRevision = revision;
            return CompareEvents(op, revision, events);
        }

        // Advances to a revision. All earlier changes must have been delivered by now.
        private bool AdvanceTo(long revision, string rule, string detail, EtcdOperation operation)
        {
            for (; _nextChange < changes.Length && changes[_nextChange].Revision < revision; _nextChange++)
            {
                Change change = changes[_nextChange];
                if (_startRevision > 0 && change.Revision >= _startRevision && change.IsCertain)
                {
                    return Report(
                        rule, $"{Describe(change)} was not delivered. {detail}", change.After.Writer, operation);
                }
            }

            return true;
        }

        private bool CompareEvents(EtcdOperation operation, long revision, EtcdEvent[] events)
        {
            int end = _nextChange;
            while (end < changes.Length && changes[end].Revision == revision) { end++; }
            Change[] expected = changes[_nextChange..end];
            _nextChange = end;
            foreach (EtcdEvent e in events)
            {
                Change? change = Array.Find(expected, c => c.Key == e.Kv.Key && c.IsPut == e.IsPut);
                if (change is null)
                {
                    return Report(
                        "event nobody made", $"it received \"{e}\", but revision {revision} made no such change",
                        operation);
                }

                if (e.IsPut && change.After.MergeObservation(e.Kv) is { } difference)
                {
                    string rule = (e.Kv.Version == 1) != (e.Kv.Create == e.Kv.Mod) ? "isCreate" : "wrong version";
                    return Report(rule, $"an event of revision {revision} shows {e.Kv.Key} with {difference}", change.After.Writer, operation);
                }

                if (request.PrevKv && !ComparePrevious(operation, change, e)) { return false; }
            }

            Change? undelivered = Array.Find(expected, c => c.IsCertain && !events.Any(e => e.Kv.Key == c.Key && e.IsPut == c.IsPut));
            return undelivered is null || Report(
                "atomic", $"{Describe(undelivered)} was not delivered with the other changes of its revision",
                undelivered.After.Writer, operation);
        }

        private bool ComparePrevious(EtcdOperation operation, Change change, EtcdEvent e)
        {
            if (change.Before is not { } before) { return true; }
            if (e.Prev is null)
            {
                return !before.IsPresent || compacted >= change.Revision
                    || Report("prevKV", $"{e} came without the version before, which was of revision {before.ModRevision}", before.Writer, operation);
            }

            string? problem = !before.IsPresent ? "although there was none"
                : e.Prev.Key != e.Kv.Key ? "which is another key"
                : e.Prev.Mod != before.ModRevision ? $"but it was that of revision {before.ModRevision}"
                : before.MergeObservation(e.Prev) is { } difference ? $"which has {difference}"
                : null;
            return problem is null || Report("prevKV", $"{e} came with {e.Prev} as the version before, {problem}", before.Writer, change.After.Writer, operation);
        }

        private static string Describe(Change change) => $"revision {change.Revision}, {(change.IsPut ? "a put" : "the deletion")} of {change.Key},";

        private bool Report(string rule, string detail, params ReadOnlySpan<EtcdOperation?> operations)
        {
            findings.Add($"watch: {rule}", $"A watch of {request.Span} broke the rule \"{rule}\": {detail}.", [openOperation, .. operations]);
            return false;
        }
    }
}
