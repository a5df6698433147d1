using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;

namespace Quorate.Simulation;

/// <summary>Crashes between the steps of transactions: of a command's sender, or of its shard's leader.</summary>
public sealed record CrashInTransactions : CrashFault
{
    /// <summary>The mean time between two. Each waits for a random one of the next steps.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(2);

    internal override void Start(SimCluster cluster, Prng random, long end)
    {
        int steps = 0;
        Every(cluster, random, Interval, end, () => steps = 1 + random.Below(16));
        cluster.Transactions!.Stepped += (sender, shard) =>
        {
            if (steps == 0 || --steps > 0) { return; }
            cluster.After(random.Chance(1, 2) ? 0 : AnySpan(random, 100, TimeSpan.FromMilliseconds(30)), () =>
            {
                SimNode victim = random.Chance(1, 2) ? sender : cluster.LeaderOf(shard) ?? sender;
                if (cluster.Now >= end || !Fell(cluster, random, victim)) { return; }
                cluster.Strike("P1", "crash-in-transaction", victim.Index);
            });
        };
    }
}

/// <summary>
/// Commands of transactions and their replies are lost, late and repeated, and their senders pause before them. A
/// repeated command is a new proposal, so the host does not recognize it.
/// </summary>
public sealed record TransactionMessages : SimFault
{
    private Carrier? _carrier;

    /// <summary>The number of hops in 1,000 on which a command or its reply is lost or late.</summary>
    public int PerMille { get; init; } = 20;

    /// <summary>The number of hops in 1,000 on which a command is repeated later.</summary>
    public int RepeatPerMille { get; init; } = 20;

    /// <summary>The longest delay. Above 10 s, it can outlast a commit record.</summary>
    public TimeSpan Longest { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>True if one shard gets no command for longer than a commit record lasts. Default: false.</summary>
    public bool HasOutage { get; init; }

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => ["N6", "N7", "N8"];

    internal override bool IsIdle => _carrier is not { IsIdle: false };

    internal override void Start(SimCluster cluster, Prng random, long end) =>
        cluster.Transactions!.Carrier = _carrier = new(this, cluster, random, end);

    /// <summary>The fault in one run.</summary>
    internal sealed class Carrier(TransactionMessages fault, SimCluster cluster, Prng random, long end)
    {
        private const int OldCommands = 12;
        private const long OutageMicros = 13_000_000;

        private static readonly ProposeResult Unknown = new(RequestOutcome.Unknown, default);

        private readonly List<(ShardId Shard, byte[] Command)> _sent = [];
        private int _late;
        private (ShardId Shard, long Until)? _outage;

        /// <summary>True if no late command is still on its way.</summary>
        public bool IsIdle => _late == 0;

        /// <inheritdoc cref="SimTransactions.CarryAsync"/>
        public async ValueTask<ProposeResult> CarryAsync(
            SimDoorNode door, ShardId shard, ReadOnlyMemory<byte> command, Func<ValueTask<ProposeResult>> send)
        {
            if (IsCutOff(shard, command.Span)) { return Unknown; }
            if (cluster.Now >= end) { return await send().ConfigureAwait(false); }
            if (Strikes("N7", "command-lost")) { return Unknown; }
            if (Strikes("N8", "command-overtaken"))
            {
                ProposeLater(shard, command.ToArray(), Delay());
                return Unknown;
            }

            if (Strikes("N6", "sender-pauses")) { await PauseAsync(door).ConfigureAwait(false); }
            ProposeResult result = await send().ConfigureAwait(false);
            if (Strikes("N6", "reply-late")) { await PauseAsync(door).ConfigureAwait(false); }
            if (Strikes("N7", "reply-lost")) { result = Unknown; }
            if (cluster.Now >= end || !MayRepeat(command.Span, result)) { return result; }
            _sent.Add((shard, command.ToArray()));
            if (random.Chance(fault.RepeatPerMille, 1_000))
            {
                cluster.Strike("N8", "command-repeated");
                ProposeLater(shard, _sent[^1].Command, Delay());
            }

            return result;
        }

        /// <summary>Repeats some random commands of the run.</summary>
        public void RepeatOldCommands()
        {
            for (int i = 0; i < OldCommands && _sent.Count > 0; i++)
            {
                (ShardId shard, byte[] command) = _sent[random.Below(_sent.Count)];
                ProposeLater(shard, command, micros: 0);
            }
        }

        // A driver aborts after a refused Decide. It may, because no route sends a command again once it was refused.
        private static bool MayRepeat(ReadOnlySpan<byte> command, ProposeResult result) =>
            TransactionCommand.Decode(command) is not TransactionCommand.Decide
            || result.Outcome == RequestOutcome.Unknown
            || (result.Outcome == RequestOutcome.Done
                && TransactionReply.Decode(result.Reply.Span) is { Status: TransactionStatus.Done, IsRepeated: false });

        // The outage begins with a Settle in the last seconds of the faults, and outlasts them.
        private bool IsCutOff(ShardId shard, ReadOnlySpan<byte> command)
        {
            if (fault.HasOutage && _outage is null && cluster.Now < end && cluster.Now > end - 2_000_000
                && TransactionCommand.Decode(command) is TransactionCommand.Settle)
            {
                cluster.Strike("N7", "shard-cut-off");
                _outage = (shard, cluster.Now + OutageMicros);
            }

            return _outage is { } outage && outage.Shard == shard && cluster.Now < outage.Until;
        }

        private bool Strikes(string row, string what)
        {
            if (cluster.Now >= end || !random.Chance(fault.PerMille, 5 * 1_000)) { return false; }
            cluster.Strike(row, what);
            return true;
        }

        // Half of the delays are so short that they race with the next steps, and the others race with recovery.
        private long Delay() => random.Chance(1, 2)
            ? AnySpan(random, 1_000, TimeSpan.FromSeconds(1))
            : random.Between(1_000, (long)fault.Longest.TotalMicroseconds);

        private Task PauseAsync(SimDoorNode door) => door.DelayAsync(TimeSpan.FromMicroseconds(Delay()));

        private void ProposeLater(ShardId shard, byte[] command, long micros)
        {
            _late++;
            cluster.After(micros, () =>
            {
                cluster.ProposeAtLeader(shard, command);
                cluster.After(200_000, () => _late--);
            });
        }
    }
}

/// <summary>A random keyspace reaches its quota and stays there. Its prepared parts must be settled anyway.</summary>
public sealed record QuotaReached : SimFault
{
    /// <summary>The quota that it sets.</summary>
    internal const long Bytes = 1;

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => [];

    internal override void Start(SimCluster cluster, Prng random, long end) =>
        cluster.After((end - cluster.Now) * random.Between(40, 90) / 100, () =>
        {
            var update = new KvCommand.KeyspaceUpdate(cluster.Created.All.MinBy(_ => random.Next())!.Name, Bytes);
            cluster.LeaderOf(cluster.Keeper)?.Do(core => SimCluster.Propose(core, update, static _ => { }));
        });
}

/// <summary>
/// An operator deletes a keyspace that transactions use. As the server does, the operator closes a permanent gate, and
/// waits until the keyspace has no commit record.
/// </summary>
public sealed record KeyspaceDeleted : SimFault
{
    /// <summary>The name of the keyspace, which must have one shard.</summary>
    internal const string Keyspace = "doomed";

    private const long RetryMicros = 200_000;

    private bool _isDone;

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => [];

    internal override void Start(SimCluster cluster, Prng random, long end) =>
        cluster.After((end - cluster.Now) * random.Between(30, 90) / 100, () => Continue(cluster));

    internal override void Mend(SimCluster cluster, TimeSpan within) => cluster.RunUntil(_ => _isDone, within);

    private static bool IsDrained(SimCluster cluster, ShardId shard)
    {
        if (cluster.LeaderOf(shard) is not { } leader) { return false; }
        using (leader.Disk.SuspendFaults())
        {
            using IReadView? view = leader.Core!.OpenLocalView(shard);
            return view is not null && TransactionHead.Read(view) is { Records: 0 } head
                && head.Gates.Any(static gate => gate.Until == long.MaxValue);
        }
    }

    private void Continue(SimCluster cluster)
    {
        ShardId shard = cluster.Created.Find(Keyspace)!.Shard;
        SimNode? keeper = cluster.LeaderOf(cluster.Keeper);
        _isDone = keeper?.Core!.Keyspaces.IsDeleted(shard) == true;
        if (_isDone) { return; }
        if (!cluster.Shards.Contains(shard) || IsDrained(cluster, shard))
        {
            cluster.Abandon(shard);
            keeper?.Do(core => SimCluster.Propose(core, new KvCommand.KeyspaceDelete(Keyspace), static _ => { }));
        }
        else
        {
            var close = new TransactionCommand.CloseGate(Owner: 1, GateLevel.Decide) { IsPermanent = true };
            cluster.ProposeAtLeader(shard, close.Encode());
        }

        cluster.After(RetryMicros, () => Continue(cluster));
    }
}
