using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Checking.Checkers;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Simulation.Etcd;
using CompactedException = Quorate.Client.CompactedException;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Simulation;

// The watchers beside the clients: each watches a range on some node, leaves or loses its stream, and resumes elsewhere.
public sealed partial record EtcdWorkload
{
    /// <summary>Watches that are open at any time. Default: 3.</summary>
    public int Watches { get; init; } = 3;

    /// <inheritdoc/>
    public override void Start(SimCluster cluster, long end)
    {
        base.Start(cluster, end);
        Prng random = cluster.StreamFor($"{Name} watches at {cluster.Now}");
        SimEtcdDoor door = cluster.EtcdOf(Shard);
        for (int i = 0; i < Watches; i++) { new Watching(this, door, end, random.Split((ulong)i)).Open(); }
    }

    /// <summary>
    /// One watch and its successors. Each is a process of its own in the history; where it resumes is decided by Quorate.Client's own judge, and
    /// what that hands out must be without gaps.
    /// </summary>
    private sealed class Watching(EtcdWorkload workload, SimEtcdDoor door, long end, Prng random)
    {
        private readonly SimCluster _cluster = door.Cluster;
        private readonly EndpointSet _endpoints = new(door.Servers.Length, random.Below(door.Servers.Length));
        private readonly Dictionary<ByteString, long> _versions = []; // What was told of each key, since the watch was chosen.
        private WatchCreateRequest _request = new();
        private WatchJudge? _judge;
        private SimEtcdConnection? _connection;
        private int _process;
        private int _opened;
        private string _function = "";
        private bool _wasBroken;

        public void Open()
        {
            if (_cluster.Now >= end) { return; }
            if (_judge is not { Next: > 0 } judge || random.Chance(1, 4)) { judge = Choose(); }
            WatchRequest first = judge.Begin(Now);
            _process = workload.BeginAlone();
            Invoke("watch", EtcdMembers.Of(first.CreateRequest));
            int opened = ++_opened;
            _connection = new SimEtcdConnection(
                door, judge.Endpoint, Rpcs.Watch.Path, random.Split(random.Next()),
                bytes =>
                {
                    if (opened == _opened) { Take(WatchResponse.Parser.ParseFrom(bytes)); }
                },
                how =>
                {
                    if (opened != _opened) { return; }
                    judge.Failed(new RpcFailure(StatusCode.Unavailable, how, wasSent: true), Now, random: 0);
                    Again(isBroken: true);
                });
            _connection.Write(first.ToByteArray());
            Live(opened);
        }

        private TimeSpan Now => TimeSpan.FromMicroseconds(_cluster.Now);

        private WatchJudge Choose()
        {
            (string key, string rangeEnd) = random.Below(3) switch
            {
                0 => (workload.KeyOf(random), ""),
                1 => ("k", "l"),
                _ => workload.SpanOf(random),
            };
            _request = new WatchCreateRequest
            {
                Key = Bytes(key),
                RangeEnd = Bytes(rangeEnd),
                PrevKv = random.Chance(1, 2),
                ProgressNotify = random.Chance(1, 2),
            };
            if (random.Chance(1, 6)) { _request.Filters.Add(WatchCreateRequest.Types.FilterType.Noput); }
            if (random.Chance(1, 6)) { _request.Filters.Add(WatchCreateRequest.Types.FilterType.Nodelete); }

            // Some begin in the future: what comes before is not for them.
            return From(random.Chance(1, 3) ? Math.Max(1, workload._newest + 5 - random.Below(20)) : 0);
        }

        private WatchJudge From(long revision)
        {
            _versions.Clear();
            _request.StartRevision = revision;
            return _judge = new WatchJudge(_request, new RetryRules(), _endpoints, hasUser: false);
        }

        // Asks for progress now and then, and leaves some day.
        private void Live(int opened) => _cluster.After(random.Between(10_000, 1_500_000), () =>
        {
            if (opened != _opened) { return; }
            if (_cluster.Now >= end || random.Chance(1, 4))
            {
                _connection!.Close();
                Again(isBroken: false);
                return;
            }

            _connection!.Write(new WatchRequest { ProgressRequest = new() }.ToByteArray());
            Live(opened);
        });

        private void Again(bool isBroken)
        {
            _opened++;
            _wasBroken = isBroken;
            Note(HistoryEventType.Fail, _function, []);
            workload.EndAlone();
            _cluster.After(random.Between(1_000, random.Chance(1, 4) ? 4_000_000 : 200_000), Open);
        }

        private void Take(WatchResponse response)
        {
            if (!response.Canceled)
            {
                bool isCreated = response.Created;
                Note(HistoryEventType.Ok, _function, isCreated ? new() { ["revision"] = response.Header.Revision } : EtcdMembers.Of(response));
                Invoke("watch-next", []);
            }

            long next = _judge!.Next;
            try
            {
                if (_judge.Take(response) && _request.Filters.Count == 0) { Follow(response); }
            }
            catch (CompactedException e)
            {
                // What was not told is gone: begin at what is there.
                _cluster.Demand(e.RestartFrom > next, SimCheck.Histories, $"a watch from {next} was cancelled: {response}");
                if (_wasBroken) { _cluster.Strike("K3", "resumed-too-late", 0); }
                From(e.RestartFrom);
                _connection!.Close();
                Again(isBroken: false);
            }
        }

        // Versions count the changes of a key since it was created: whoever misses one, or is told one twice, sees it.
        private void Follow(WatchResponse response)
        {
            foreach (Event change in response.Events)
            {
                long version = change.Type == Event.Types.EventType.Put ? change.Kv.Version : 0;
                if (_versions.TryGetValue(change.Kv.Key, out long before))
                {
                    _cluster.Demand(
                        version == 0 ? before > 0 : version == before + 1, SimCheck.Histories,
                        $"a watch that was resumed told version {version} of {change.Kv.Key.ToStringUtf8()} after version {before}");
                }

                _versions[change.Kv.Key] = version;
            }
        }

        private void Invoke(string function, JsonObject more)
        {
            _function = function;
            Note(HistoryEventType.Invoke, function, more);
        }

        private void Note(HistoryEventType type, string function, JsonObject more) =>
            workload.History.Add(
                HistoryEvent.Create(_process, type, function, _cluster.Now, extraFields: Members(more)));
    }
}
