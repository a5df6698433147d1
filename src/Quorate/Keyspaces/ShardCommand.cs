using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Members;
using Quorate.Rpc;

namespace Quorate.Keyspaces;

/// <summary><c>quorate shard list|show|move|split</c>.</summary>
internal static class ShardCommand
{
    private static readonly TimeSpan BetweenLooks = TimeSpan.FromMilliseconds(50);

    /// <summary>Creates the verb.</summary>
    public static Command Create() => new Verb(
        "shard", "List and split shards, and move their replicas.",
        "quorate shard list", "quorate shard describe 4", "quorate shard move 4 --from a --to d",
        "quorate shard split 4")
    {
        List(), Show(), Move(), Split(),
    };

    private static Verb List()
    {
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "list", "List all shards with their keyspace, hash slots, leader and the members that hold their replicas.",
            "quorate shard list", "quorate shard list --format json")
        {
            endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            using RpcClient client = Common.Client(parsed, endpoints);
            TimeSpan wait = Common.TimeoutOf(parsed, timeout);
            KeyspaceListResponse seen = await ReadAsync(client, wait, cancellationToken);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, seen); }
            else { Write(output, ShardsOf(seen), await NamesAsync(client, wait, cancellationToken)); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb Show()
    {
        Argument<ulong> number = Number();
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "describe", "Show one shard and the members that hold it. Exit code 3 if it does not exist.",
            "quorate shard describe 4", "quorate shard describe 4 --format json")
        {
            number, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            using RpcClient client = Common.Client(parsed, endpoints);
            TimeSpan wait = Common.TimeoutOf(parsed, timeout);
            KeyspaceListResponse seen = await ReadAsync(client, wait, cancellationToken);
            (string Keyspace, GroupInfo Shard)[] found = [.. ShardsOf(seen).Where(one => one.Shard.Shard == parsed.GetValue(number))];
            if (found.Length == 0)
            {
                throw new CliException(
                    ExitCode.Precondition,
                    $"There is no shard {parsed.GetValue(number)}. 'quorate shard list' lists the shards.");
            }

            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, found[0].Shard); }
            else { Write(output, found, await NamesAsync(client, wait, cancellationToken)); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb Move()
    {
        Argument<ulong> number = Number();
        var from = new Option<string>("--from")
        {
            Description = "The member to move the replica from: its name, or its ID from 'quorate member list'.",
            HelpName = "member",
            Required = true,
        };
        var to = new Option<string>("--to")
        {
            Description = "The member to move the replica to. It gets its replica before the old one is removed.",
            HelpName = "member",
            Required = true,
        };
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "move",
            "Start moving a replica of a shard to another member. The keyspace must have a replication factor other "
            + "than 'all'. The replica is not pinned, so rebalancing may move it again. Exit code 3, with the reason, "
            + "if it cannot be moved, 5 if the outcome is unknown.",
            "quorate shard move 4 --from a --to d")
        {
            number, from, to, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            (ulong moved, TimeSpan wait) = (parsed.GetValue(number), Common.TimeoutOf(parsed, timeout));
            using RpcClient client = Common.Client(parsed, endpoints);
            Member giver = await MemberCalls.FindAsync(client, parsed.GetValue(from)!, wait, cancellationToken);
            Member taker = await MemberCalls.FindAsync(client, parsed.GetValue(to)!, wait, cancellationToken);
            ShardMoveResponse response = await VerbCalls.CallAsync(
                client, Rpcs.ShardMove, new ShardMoveRequest { Shard = moved, From = giver.ID, To = taker.ID }, wait, isWrite: true, cancellationToken);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, response); }
            else
            {
                output.WriteLine(
                    $"shard {moved} is moving from {giver.Name} to {taker.Name}; for progress, run: quorate cluster "
                    + "status");
            }

            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb Split()
    {
        Argument<ulong> number = Number();
        var at = new Option<int>("--at")
        {
            Description = "First hash slot of the new shard. Default: the middle of the shard's slots.",
            HelpName = "slot",
        };
        var (endpoints, timeout, format) = (Common.ClusterEndpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "split",
            "Split a shard of a sharded keyspace in two. The upper slots go to a new shard on the same members, and no "
            + "data is copied. The command waits until the new shard has a leader. Exit code 3 if the shard cannot be "
            + "split, 5 if the outcome is unknown.",
            "quorate shard split 4", "quorate shard split 4 --at 12000")
        {
            number, at, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, cancellationToken) =>
        {
            (ulong split, TimeSpan wait) = (parsed.GetValue(number), Common.TimeoutOf(parsed, timeout));
            using RpcClient client = Common.Client(parsed, endpoints);
            long start = Stopwatch.GetTimestamp();
            KeyspaceResponse begun = await BeginSplitAsync(
                client, new() { Shard = split, Slot = parsed.GetValue(at) }, wait, cancellationToken);
            GroupInfo? made = null;
            while (made is null)
            {
                TimeSpan left = wait - Stopwatch.GetElapsedTime(start);
                if (left <= TimeSpan.Zero)
                {
                    throw new CliException(
                        ExitCode.OutcomeUnknown,
                        $"Shard {split} is still being split, and shard {begun.Shard} has no slots yet. Check with "
                        + $"'quorate shard describe {begun.Shard}'.");
                }

                GroupInfo[] shards = [.. ShardsOf(await ReadAsync(client, left, cancellationToken)).Select(static one => one.Shard)];
                GroupInfo? child = shards.FirstOrDefault(one => one.Shard == begun.Shard);
                if (child is null)
                {
                    throw new CliException(
                        ExitCode.Precondition,
                        $"Shard {split} was not split: its members were changing, a transaction did not end, or its "
                        + "keyspace has become a cache. Try again.");
                }

                if (child is { IsBegun: false }) { made = child; }
                else { await Task.Delay(BetweenLooks, cancellationToken); }
            }

            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, made); }
            else { output.WriteLine($"shard {split} split: shard {made.Shard} has slots {made.FirstSlot} to {made.LastSlot}"); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    // An earlier split or a move may still be ending. The wait for it leaves half of the time to this split.
    private static async Task<KeyspaceResponse> BeginSplitAsync(
        RpcClient client, ShardSplitRequest request, TimeSpan wait, CancellationToken stop)
    {
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                return await VerbCalls.CallAsync(client, Rpcs.ShardSplit, request, wait, isWrite: true, stop);
            }
            catch (CliException e) when (e.InnerException?.Message == RpcErrors.ShardBusy.Message
                && Stopwatch.GetElapsedTime(start) < wait / 2)
            {
                await Task.Delay(5 * BetweenLooks, stop);
            }
        }
    }

    private static Argument<ulong> Number() => new("shard")
    {
        Description = "The shard number from 'quorate shard list'.",
    };

    private static Task<KeyspaceListResponse> ReadAsync(RpcClient client, TimeSpan wait, CancellationToken cancellationToken) =>
        VerbCalls.CallAsync(client, Rpcs.KeyspaceList, new KeyspaceListRequest(), wait, isWrite: false, cancellationToken);

    // A keyspace with one group tells of it in its own line.
    private static IEnumerable<(string Keyspace, GroupInfo Shard)> ShardsOf(KeyspaceListResponse seen) =>
        seen.Keyspaces.SelectMany(
            static keyspace => keyspace.Parts.DefaultIfEmpty(OnlyShardOf(keyspace)).Concat(keyspace.Volumes)
                .Concat(keyspace.Sites),
            static (keyspace, shard) => (keyspace.Name, shard));

    private static GroupInfo OnlyShardOf(KeyspaceInfo keyspace) => new()
    {
        Shard = keyspace.Shard,
        Leader = keyspace.Leader,
        Members = { keyspace.Members },
        DbSize = keyspace.DbSize - keyspace.Volumes.Sum(static volume => volume.ContentBytes)
            - keyspace.Sites.Select(static site => site.DbSize).DefaultIfEmpty().Max(),
        RaftTerm = keyspace.RaftTerm,
        RaftAppliedIndex = keyspace.RaftAppliedIndex,
    };

    /// <summary>The members' names. They are a convenience: without them, a table shows IDs.</summary>
    public static async Task<Dictionary<ulong, string>> NamesAsync(
        RpcClient client, TimeSpan wait, CancellationToken stop)
    {
        try
        {
            MemberListResponse list = await client.CallAsync(Rpcs.MemberList, new MemberListRequest(), wait, stop);
            return list.Members.Where(static m => m.Name.Length > 0).ToDictionary(static m => m.ID, static m => m.Name);
        }
        catch (RpcFailure)
        {
            return [];
        }
    }

    /// <summary>The members that hold a shard, for a table.</summary>
    public static string Holders(GroupInfo shard, Dictionary<ulong, string> names) => shard.Members.Count == 0
        ? "-"
        : string.Join(
            ',', shard.Members.Select(id => names.GetValueOrDefault(id, Table.Hex(id))).Order(StringComparer.Ordinal));

    private static void Write(
        TextWriter output, IEnumerable<(string Keyspace, GroupInfo Shard)> shards,
        Dictionary<ulong, string> names) => Table.Write(
        output,
        [
            ["SHARD", "KEYSPACE", "SLOTS", "LEADER", "TERM", "APPLIED", "SIZE", "REPLICAS", "SPLIT FROM", "MEMBERS"],
            .. shards.Select(one => (string[])
            [
                Text(one.Shard.Shard), one.Keyspace,
                one.Shard.IsVolume ? $"volume {one.Shard.Erasure}".TrimEnd()
                    : one.Shard.IsSite ? $"site {one.Shard.Region}".TrimEnd()
                    : one.Shard.LastSlot == 0 ? "all"
                    : $"{one.Shard.FirstSlot}-{one.Shard.LastSlot}{(one.Shard.IsBegun ? " (pending)" : "")}",
                one.Shard.Leader == 0 ? "none" : Table.Hex(one.Shard.Leader), Known(one.Shard.RaftTerm), Known(one.Shard.RaftAppliedIndex), Table.Size(one.Shard.DbSize),
                Text((ulong)one.Shard.Members.Count), Known(one.Shard.SplitFrom), Holders(one.Shard, names),
            ]),
        ]);

    // The member that answers knows no more of groups that others hold.
    private static string Known(ulong value) => value == 0 ? "-" : Text(value);

    private static string Text(ulong value) => value.ToString(CultureInfo.InvariantCulture);
}
