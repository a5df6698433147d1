using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Doors.Safety;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Replication;
using Quorate.Rpc;

namespace Quorate.Admin;

/// <summary>Asks a member for its own facts. Question: u8 (0x56). Answer: a <see cref="MemberSafety"/>.</summary>
internal static class SafetyQuestion
{
    /// <summary>The level from which all members know the question.</summary>
    public const int Level = FeatureLevel.SafetyChecks;

    private static readonly ShardRequest Request =
        new(RpcServer.DoorName, ShardRequest.NoShard, new byte[] { 0x56 }, IsRetryable: true);

    public static bool IsQuestion(ShardId shard, ReadOnlySpan<byte> question) =>
        shard == Request.Shard && question.SequenceEqual(Request.Body.Span);

    public static async ValueTask<ShardAnswer> AnswerAsync(MemberServices self) =>
        new(RequestOutcome.Done, (await DescribeAsync(self).ConfigureAwait(false)).ToByteArray());

    /// <summary>Returns the report of a member, which may be this one; null if it does not answer.</summary>
    public static async Task<MemberReport?> AskAsync(MemberServices self, NodeId member, CancellationToken stop)
    {
        if (member == self.Node.Node) { return Read(await DescribeAsync(self).ConfigureAwait(false)); }
        if (self.Node.ShardCalls is not { } calls) { return null; }
        ProposeResult result = await calls.CallMemberAsync(member, Request, stop).ConfigureAwait(false);
        try
        {
            return result.Outcome == RequestOutcome.Done
                ? Read(MemberSafety.Parser.ParseFrom(result.Reply.Span))
                : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    private static MemberReport Read(MemberSafety answer) => new(
        answer.Replicas.DistinctBy(static one => one.Shard).ToDictionary(
            static one => new ShardId(one.Shard),
            static one => new ReplicaFacts(
                one.LastIndex, one.Commit, one.HasLeader, one.HasLag ? Seconds(one.Lag) : null)
            {
                RefusesSplit = one.RefusesSplit,
            }))
    {
        StandbyLag = answer.HasStandbyLag ? Seconds(answer.StandbyLag) : double.PositiveInfinity,
        Disconnected = [.. answer.Disconnected.Select(static id => new NodeId(id))],
        DiskProblem = answer.DiskProblem,
        Damaged = [.. answer.Damaged.Select(static shard => new ShardId(shard))],
        Risks =
        [
            .. answer.Risks.Select(static one => new MemberRisk((SafetyLevel)Math.Clamp(one.Level, 1, 3), one.Text)
            {
                IsOfKeyspace = one.IsOfKeyspace,
                PreventsLinks = one.PreventsLinks,
            }),
        ],
    };

    private static double Seconds(long lag) => lag < 0 ? double.PositiveInfinity : lag / 1000.0;

    private static long Milliseconds(double lag) => double.IsFinite(lag) ? (long)(Math.Max(0, lag) * 1000) : -1;

    // It reads few shards, so that idle ones keep their files closed.
    private static async Task<HashSet<ShardId>> FindUnsplittableAsync(MemberServices self)
    {
        (INodeClient node, HashSet<ShardId> found) = (self.Node, []);
        PlacementReport? report = await node.PlacementsAsync().ConfigureAwait(false);
        if (report?.Nodes.FirstOrDefault(one => one.Node == node.Node)?.Load is not { } load) { return found; }
        foreach (ReplicaLoad held in load.Shards.Where(held => GrowthLimits.MayName(held, load)))
        {
            if (node.Keyspaces.Find(held.Shard) is not { } keyspace) { continue; }
            if (self.Kinds.Catalog.Find(keyspace.Machine)?.Slots is not { } slots) { continue; }
            using IReadView? view = (await node.ReadAsync(held.Shard, ReadLevel.Local).ConfigureAwait(false)).View;
            try
            {
                if (view is not null && !slots.MaySplit(view)) { found.Add(held.Shard); }
            }
            catch (IOException)
            {
                // The other replicas report it.
            }
        }

        return found;
    }

    private static async Task<MemberSafety> DescribeAsync(MemberServices self)
    {
        INodeClient node = self.Node;
        var answer = new MemberSafety
        {
            Disconnected = { (node.CallConnections?.Peers ?? []).Where(id => !node.IsConnectedTo(id)).Select(
                id => id.Value) },
            DiskProblem = node.Problems.FirstOrDefault(
                static one => one.Check is HealthProblem.DiskSpace or HealthProblem.DiskSync)?.Reason ?? "",
            Damaged =
            {
                node.Keyspaces.Shards.Concat([ShardId.First, ShardId.Cluster])
                    .Where(shard => node.StatusOf(shard) is { IsDamaged: true }).Select(static shard => shard.Value),
            },
            Risks =
            {
                MemberRisks.Of(self).Select(static one => new MemberRiskReport
                {
                    Level = (int)one.Level,
                    Text = one.Text,
                    IsOfKeyspace = one.IsOfKeyspace,
                    PreventsLinks = one.PreventsLinks,
                }),
            },
        };
        ILookup<ShardId, double> lags = self.Doors.OfType<ISafetySource>().SelectMany(static door => door.Lags())
            .ToLookup(static one => one.Shard, static one => one.Seconds);
        HashSet<ShardId> unsplittable = await FindUnsplittableAsync(self).ConfigureAwait(false);
        foreach (ShardId shard in node.Keyspaces.Shards.Prepend(ShardId.First).Where(node.CanServe))
        {
            if (node.StatusOf(shard) is not { } status) { continue; }
            var replica = new ReplicaProgressReport
            {
                Shard = shard.Value,
                LastIndex = status.LastIndex.Value,
                Commit = status.Commit.Value,
                HasLeader = !status.Leader.IsNone,
                RefusesSplit = unsplittable.Contains(shard),
            };
            if (lags.Contains(shard)) { replica.Lag = Milliseconds(lags[shard].Max()); }
            answer.Replicas.Add(replica);
        }

        // The plan of a takeover reads the same state, and promises whole transactions only if it is consistent.
        if (node.StandbyLag is { } lag && lag != TimeSpan.MaxValue && node is IRecoverableNode own
            && (await own.GetRecoveryReportAsync().ConfigureAwait(false)).IsConsistentStandby)
        {
            answer.StandbyLag = Milliseconds(lag.TotalSeconds);
        }

        return answer;
    }
}
