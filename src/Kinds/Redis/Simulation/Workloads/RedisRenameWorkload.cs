using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>
/// Sorted sets that grow while RENAME and COPY move them between two keys. They are large enough to move in pieces, of
/// which none may be left in the end.
/// </summary>
public sealed record RedisRenameWorkload() : RedisWorkload("set")
{
    private const int SetSize = 5;
    private const int MemberBytes = 300;

    private const string Find =
        "local at, other = KEYS[1], KEYS[2] if redis.call('exists', at) == 0 then at, other = other, at end ";

    private const string Add = "redis.call('zadd', at, ARGV[1], ARGV[2]) ";
    private const string Rename = "redis.call('rename', at, other) ";
    private const string Copy = "redis.call('copy', at, other) redis.call('del', at) at = other ";

    private int _members;

    /// <inheritdoc/>
    public override string Name => "redis-renames";

    private protected override bool CrossesSlots => true;

    /// <inheritdoc/>
    public override void Settle(SimCluster cluster)
    {
        base.Settle(cluster);
        for (int second = 0; !IsWithoutGarbage(cluster); second++)
        {
            cluster.Demand(second < 20, SimCheck.Liveness, $"a staged collection is left after {second} s");

            // A lease ends by the date, as a TTL does.
            if (second == 10) { ClockJumps.SetAllAhead(cluster); }
            long end = cluster.Now + 1_000_000;
            cluster.RunUntil(_ => cluster.Now >= end, TimeSpan.FromSeconds(10));
        }
    }

    /// <inheritdoc/>
    public override void Finish(SimCluster cluster)
    {
        for (int set = 0; set <= _members / SetSize; set++)
        {
            string name = $"moved{Text(set)}";
            object?[] halves = new object?[2];
            ReadEverywhere(cluster, ["ZRANGE", name + ".a", "0", "-1"], reply => halves[0] = reply);
            ReadEverywhere(cluster, ["ZRANGE", name + ".b", "0", "-1"], reply => halves[1] = reply);
            NoteRead(cluster, "read", name, null, MembersIn(cluster, halves));
        }
    }

    private protected override void Ask(Session session)
    {
        string name = $"moved{Text(_members / SetSize)}";
        (string one, string other) =
            session.Random.Chance(1, 2) ? (name + ".a", name + ".b") : (name + ".b", name + ".a");
        int choice = session.Random.Below(6);
        if (choice == 0)
        {
            session.Send(_ => session.Idle(), ["RENAME", one, other]);
            return;
        }

        bool reads = choice < 3;
        int member = reads ? 0 : _members++;
        string script = choice switch
        {
            3 => Find + Add,
            4 => Find + Add + Rename,
            5 => Find + Copy + Add,
            _ => "return {redis.call('zrange', KEYS[1], 0, -1), redis.call('zunion', 1, KEYS[2])}",
        };
        HistoryOperation asked = reads ? session.Begin("read", name) : session.Begin("add", name, member);
        session.Send(
            answers =>
            {
                if (answers[0].Fate != Fate.Done) { session.NotDone(asked, reads ? Fate.Refused : answers[0].Fate); }
                else { session.Ok(asked, reads ? MembersIn(session.Cluster, (object?[])answers[0].Reply!) : null); }
                session.Idle();
            },
            ["EVAL", script, "2", one, other, Text(member), Text(member).PadLeft(MemberBytes, '0')]);
    }

    private static JsonArray MembersIn(SimCluster cluster, object?[] halves)
    {
        object?[][] found = [.. halves.Cast<object?[]>().Where(static half => half.Length > 0)];
        cluster.Demand(found.Length <= 1, SimCheck.Histories, $"a sorted set is in {found.Length} keys at once");
        return Numbers(found.FirstOrDefault([]));
    }

    private bool IsWithoutGarbage(SimCluster cluster) =>
        cluster.LeaderOf(Shard)?.Core?.Keyspaces.Find(Shard)?.Shards.All(shard =>
        {
            using IReadView? view = cluster.LeaderOf(shard)?.Core?.OpenLocalView(shard);
            return view is not null && !StagedCopies.HasUnused(view);
        }) == true;
}
