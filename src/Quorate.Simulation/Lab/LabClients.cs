using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Quorate.Checking.Live;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation.Lab;

/// <summary>The clients of a run of the lab: <see cref="LoadPlan"/> decides what they ask, as on real processes. Whoever asks waits for the answer, or for a second.</summary>
internal sealed class LabClients
{
    // Keys of two minutes: what is older was read again before, if anything was mended.
    private const int SetsReadAgain = 24;

    // Clients are near the nodes, however slow the links between these are.
    private const long LeastDelay = 100;
    private const long MostDelay = 500;

    private readonly SimCluster _cluster;
    private readonly long _began;
    private readonly LiveChecker _verdict;
    private readonly LoadPlan _plan;
    private readonly Prng _random;
    private readonly EarlyAnswers? _early;
    private readonly List<Client> _clients = [];
    private readonly bool[] _losesAnswers;
    private readonly SortedSet<int> _keys = []; // That were asked about, of the last time.

    public LabClients(SimCluster cluster, long began, LiveChecker verdict, LabSettings settings)
    {
        _cluster = cluster;
        _began = began;
        _verdict = verdict;
        _plan = new LoadPlan(cluster.StreamFor("lab plan"));
        _random = cluster.StreamFor("lab clients");
        _early = settings.Models.Contains(LabModel.AnswersAtOnce) ? new EarlyAnswers() : null;
        _losesAnswers = new bool[cluster.Nodes.Length];
        Settings = settings.Load;
        WakeAll();
    }

    /// <summary>What they do.</summary>
    public LoadSettings Settings { get; private set; }

    private long Now => _cluster.Now - _began;

    /// <summary>Keys wait for their last read, or somebody for an answer.</summary>
    public bool IsReadingAgain => _plan.HasFinalReads || _clients.Exists(static client => client.IsBusy);

    /// <summary>They do something else from now on.</summary>
    public void Change(LoadSettings settings, bool isNew)
    {
        if (Settings.IsOn && !settings.IsOn) { _verdict.RecordPause(Now); }
        if (isNew)
        {
            _plan.ChangeKeys();
            _keys.Clear();
        }

        Settings = settings;
        WakeAll();
    }

    /// <summary>What a node answers is lost, or is not any more.</summary>
    public void LoseAnswers(int node, bool areLost) => _losesAnswers[node] = areLost;

    /// <summary>Whether it is.</summary>
    public bool LosesAnswers(int node) => _losesAnswers[node];

    /// <summary>All keys of the last time are read once more: if an acknowledged write is gone, it shows.</summary>
    public void ReadAgain()
    {
        _verdict.BeginFinalReads(); // It counts from here on. Which keys these are must not depend on when it judged.
        _plan.QueueFinalReads(_keys);
        WakeAll();
    }

    private void WakeAll()
    {
        while (_clients.Count < Settings.Clients) { _clients.Add(new(_clients.Count)); }
        foreach (Client client in _clients) { Wake(client); }
    }

    private bool Asks(Client client) => client.Number < Settings.Clients && (Settings.IsOn || _plan.HasFinalReads);

    private void Wake(Client client)
    {
        if (client.IsBusy || !Asks(client)) { return; }
        client.IsBusy = true;
        long at = _plan.HasFinalReads ? Now + _random.Between(1_000, 10_000) : Math.Max(Now + 1, _plan.NextRequestTime(Settings, client.AskedAt ?? Now));
        _cluster.After(at - Now, () =>
        {
            if (Asks(client)) { Ask(client); }
            else { client.IsBusy = false; }
        });
    }

    private void Ask(Client client)
    {
        LoadRequest question = _plan.Next(client.Number, Settings, Now);
        if (!question.IsFinalRead) { _keys.Add(question.Key); }
        while (_keys.Min < _keys.Max - (SetsReadAgain * LoadPlan.KeysPerSet)) { _keys.Remove(_keys.Min); }
        SimNode node = _cluster.Nodes.FirstOrDefault(one => NameOf(one) == Settings.TargetNode) ?? _cluster.Nodes[_random.Below(_cluster.Nodes.Length)];
        client.AskedAt = Now;
        bool goesToLeader = _early is not null && question.Kind != LoadKind.Eventual;
        new Call(this, client, goesToLeader ? EarlyAnswers.LeaderFor(_cluster, node) : node, question, _verdict.RecordRequest(question, NameOf(node), Now)).Send();
    }

    /// <summary>What a node is called.</summary>
    public static string NameOf(SimNode node) => string.Create(CultureInfo.InvariantCulture, $"n{node.Index + 1}");

    private sealed class Client(int number)
    {
        public int Number { get; } = number;

        public long? AskedAt { get; set; }

        /// <summary>It has asked, or will by itself.</summary>
        public bool IsBusy { get; set; }
    }

    private sealed class Call(LabClients clients, Client client, SimNode node, LoadRequest question, LoadOperation operation)
    {
        private readonly SimCluster _cluster = clients._cluster;
        private long _connection;
        private bool _isAnswered;
        private bool _isOver;

        private long Delay => clients._random.Between(LeastDelay, MostDelay);

        public void Send()
        {
            _cluster.After(Delay, Arrive);
            _cluster.After(LoadPlan.TimeoutMicros, () => End(new(LoadOutcome.Unknown)));
        }

        private void Arrive()
        {
            if (node.Core is null)
            {
                _cluster.After(Delay, () => End(new(LoadOutcome.Refused)));
                return;
            }

            _connection = node.Connect(() => _cluster.After(Delay, () => End(new(LoadOutcome.Unknown))));
            node.Do(Serve);
        }

        private void Serve(NodeCore core)
        {
            if (clients._early?.Serve(node, core, question) is { } early)
            {
                Answer(early);
                if (early.Outcome != LoadOutcome.Ok || question.Kind != LoadKind.Write) { return; }
            }

            switch (question.Kind)
            {
                case LoadKind.Write: core.Propose(new Writing(this) { Shard = ShardId.First, Command = CommandOf(question) }); break;
                case LoadKind.Linearizable: core.Read(new Reading(this) { Shard = ShardId.First }); break;
                default: Answer(core.OpenLocalView(ShardId.First) is { } view ? Read(view) : new(LoadOutcome.Refused)); break;
            }
        }

        private void Written(RequestOutcome outcome, ReadOnlySpan<byte> reply)
        {
            clients._early?.Confirmed(node, question);
            Answer(new(
                outcome switch { RequestOutcome.Done => LoadOutcome.Ok, RequestOutcome.Unknown => LoadOutcome.Unknown, _ => LoadOutcome.Refused },
                Revision: outcome == RequestOutcome.Done && KvReply.TryDecode(reply.ToArray(), out KvReply? told) ? told!.Revision : 0));
        }

        private LoadResponse Read(IReadView view)
        {
            using (view)
            {
                ImmutableArray<KeyValueRecord> found = KvQueries.Range(view, new() { Key = KeyOf(question) }).Records;
                return found.IsEmpty
                    ? new(LoadOutcome.Ok)
                    : new(LoadOutcome.Ok, int.Parse(found[0].Value.Span, NumberStyles.None, CultureInfo.InvariantCulture), found[0].ModRevision);
            }
        }

        // What comes while the node runs: the client hears it a moment later, if at all.
        private void Answer(LoadResponse answer)
        {
            if (_isAnswered) { return; }
            _isAnswered = true;
            node.HangUp(_connection);
            if (!clients._losesAnswers[node.Index]) { _cluster.After(Delay, () => End(answer)); }
        }

        private void End(LoadResponse answer)
        {
            if (_isOver) { return; }
            _isOver = true;
            node.HangUp(_connection);
            clients._verdict.RecordCompletion(operation, answer, clients.Now);
            _cluster.Trace(node.Index, "told", ((ulong)answer.Outcome << 32) | (uint)answer.Value, $"client {client.Number}, {question.Kind} of {LoadPlan.NameOf(question.Key)}: {answer}");
            if (question.IsFinalRead && answer.Outcome != LoadOutcome.Ok && clients._keys.Contains(question.Key)) { clients._plan.QueueFinalReads([question.Key]); } // Nodes that were dead need a moment.
            client.IsBusy = false;
            clients.Wake(client);
        }

        private static byte[] KeyOf(in LoadRequest question) => Encoding.ASCII.GetBytes(LoadPlan.NameOf(question.Key));

        private static byte[] CommandOf(in LoadRequest question)
        {
            var writer = new ByteWriter();
            new KvCommand.Put(KeyOf(question), Encoding.ASCII.GetBytes(question.Value.ToString(CultureInfo.InvariantCulture))).Encode(writer);
            return writer.ToArray();
        }

        private sealed class Writing(Call call) : ProposeRequest
        {
            public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) => call.Written(outcome, reply);
        }

        private sealed class Reading(Call call) : ReadRequest
        {
            public override void Complete(RequestOutcome outcome, IReadView? view) =>
                call.Answer(view is null ? new(outcome == RequestOutcome.Unknown ? LoadOutcome.Unknown : LoadOutcome.Refused) : call.Read(view));
        }
    }
}
