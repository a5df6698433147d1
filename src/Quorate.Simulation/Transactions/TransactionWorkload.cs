using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Checking.Checkers;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Simulation.Etcd;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation;

/// <summary>Clients that commit transactions across keyspaces, and also use the keyspaces' own protocols.</summary>
internal abstract record TransactionWorkload : SimWorkload
{
    private int _busy;
    private int _processes;

    /// <summary>The names of the keyspaces that they use.</summary>
    public required ImmutableArray<string> Keyspaces { get; init; }

    /// <summary>The mean time in milliseconds between an answer and the next request. Default: 100.</summary>
    public int ThinkMillis { get; init; } = 100;

    /// <summary>The longest time that a client waits for an answer; the shortest is a tenth. Default: 4 s.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(4);

    /// <inheritdoc/>
    public override History History { get; } = new();

    /// <inheritdoc/>
    public override int Operations => History.Operations.Count(static one => one.Outcome != HistoryOutcome.Failed);

    /// <inheritdoc/>
    public override int Acknowledged => History.Operations.Count(static one => one.Outcome == HistoryOutcome.Ok);

    /// <inheritdoc/>
    public override bool IsIdle => _busy == 0;

    /// <inheritdoc/>
    public override void Start(SimCluster cluster, long end)
    {
        Prng random = cluster.StreamFor($"{Name} at {cluster.Now}");
        for (int i = 0; i < Clients; i++) { new Session(this, cluster, end, random.Split((ulong)i)).Think(); }
    }

    /// <inheritdoc/>
    public override void Check()
    {
        if (History.Model is not { } model) { return; }
        Verdict verdict = Models.Find(model)!.Check(History, new());
        if (!verdict.IsLegal) { throw new SimulationException(SimCheck.Histories, $"{Name}: {verdict.Explanation}"); }
    }

    /// <summary>The operations of a keyspace that needs no conditions to change a value; null for etcd.</summary>
    protected static ISimValues? ValuesOf(SimCluster cluster, string keyspace) =>
        SimKinds.Of(cluster.Created.Find(keyspace)!.Machine).Parts as ISimValues;

    /// <summary>Reads a key of an etcd keyspace. An absent key has version 0.</summary>
    protected static (string? Value, long Version) ValueIn(ISimState state, string keyspace, string key) =>
        state.Read<(string?, long)>(keyspace, slot: 0, view =>
            KvQueries.Range(view, new() { Key = Encoding.UTF8.GetBytes(key) }).Records is [var record]
                ? (Encoding.UTF8.GetString(record.Value.Span), record.Version)
                : (null, 0));

    protected static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    protected static long Number(string? text) => long.Parse(text ?? "0", CultureInfo.InvariantCulture);

    /// <summary>Begins the next operation of a client, which ends with <see cref="Session.End"/>.</summary>
    protected abstract void Ask(Session session);

    /// <summary>Records the beginning of an operation, as a process of its own.</summary>
    protected HistoryOperation Invoke(SimCluster cluster, string function, JsonNode? value = null) =>
        History.Invoke(_processes++, function, cluster.Now, value: value);

    /// <summary>A key that a client has read through the etcd door.</summary>
    protected sealed record Seen(string Keyspace, string Key, string? Value, long ModRevision);

    /// <summary>One client.</summary>
    protected sealed class Session(TransactionWorkload workload, SimCluster cluster, long end, Prng random)
    {
        private readonly SimTransactionClient _client =
            new(cluster, random.Split(1), (long)workload.Timeout.TotalMicroseconds);

        private readonly Dictionary<string, SimEtcdClient> _etcd = [];
        private readonly Dictionary<string, SimCommandSender> _senders = [];

        public SimCluster Cluster => cluster;

        public Prng Random => random;

        /// <summary>Returns the items in a random order, with the same draws in native and managed builds.</summary>
        public T[] Shuffled<T>(IEnumerable<T> items)
        {
            T[] shuffled = [.. items];

            // The recorded seeds and those of planted bugs are smaller, and keep their runs.
            if (shuffled.Length == 1 && cluster.Seed < 1_000_000) { return shuffled; }
            Array.Sort(Array.ConvertAll(shuffled, _ => random.Next()), shuffled);
            return shuffled;
        }

        /// <summary>Waits for a moment, and then begins the next operation.</summary>
        public void Think() => cluster.After(random.Between(1_000, workload.ThinkMillis * 2_000L), () =>
        {
            if (cluster.Now >= end) { return; }
            workload._busy++;
            workload.Ask(this);
        });

        /// <summary>Records the end of its operation.</summary>
        public void End(HistoryOperation operation, CommitFate fate, JsonNode? value = null)
        {
            HistoryEventType type = fate switch
            {
                CommitFate.Committed => HistoryEventType.Ok,
                CommitFate.Unknown => HistoryEventType.Info,
                _ => HistoryEventType.Fail,
            };
            workload.History.Complete(operation, type, cluster.Now, value);
            workload._busy--;
            Think();
        }

        /// <inheritdoc cref="SimTransactionClient.Commit"/>
        public void Commit(SimTransaction request, Action<SimCommit> done) => _client.Commit(request, done);

        /// <summary>Calls the etcd door of a keyspace.</summary>
        public void Call<TRequest, TResponse>(
            string keyspace, Rpc<TRequest, TResponse> method, TRequest request, Action<SimEtcdAnswer<TResponse>> done)
            where TRequest : IMessage<TRequest>
            where TResponse : class, IMessage<TResponse>
        {
            if (!_etcd.TryGetValue(keyspace, out SimEtcdClient? client))
            {
                client = new(cluster.EtcdOf(cluster.Created.Find(keyspace)!.Shard), new(random.Next()));
                _etcd.Add(keyspace, client);
            }

            client.Call(method, request, NextTimeout(), done);
        }

        /// <summary>Sends one operation through the door of a keyspace that has <see cref="ISimValues"/>.</summary>
        public void Send(string keyspace, JsonArray operation, Action<SimCommit> done)
        {
            if (!_senders.TryGetValue(keyspace, out SimCommandSender? send))
            {
                send = ValuesOf(cluster, keyspace)!.Connect(cluster, keyspace, new(random.Next()));
                _senders.Add(keyspace, send);
            }

            send(operation, NextTimeout(), done);
        }

        /// <summary>Reads etcd keys one after another, linearizably. The result is null if a read fails.</summary>
        public void Read(IReadOnlyList<(string Keyspace, string Key)> keys, Action<List<Seen>?> done)
        {
            var seen = new List<Seen>();
            Next();

            void Next()
            {
                if (seen.Count == keys.Count)
                {
                    done(seen);
                    return;
                }

                (string keyspace, string key) = keys[seen.Count];
                Call(keyspace, Rpcs.Range, new RangeRequest { Key = ByteString.CopyFromUtf8(key) }, answer =>
                {
                    if (answer.Response is not { } range)
                    {
                        done(null);
                        return;
                    }

                    seen.Add(range.Kvs is [var found]
                        ? new(keyspace, key, found.Value.ToStringUtf8(), found.ModRevision)
                        : new(keyspace, key, Value: null, ModRevision: 0));
                    Next();
                });
            }
        }

        private long NextTimeout() =>
            random.Between((long)workload.Timeout.TotalMicroseconds / 10, (long)workload.Timeout.TotalMicroseconds);
    }
}
